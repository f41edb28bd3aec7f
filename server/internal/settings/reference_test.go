package settings

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write docs/reference/SETTINGS.md (make docs)")

const referencePath = "../../../docs/reference/SETTINGS.md"

const referenceIntro = "<!-- Written by `make docs`; a test fails when it is stale. Do not edit. -->\n\n# Settings\n\n" +
	"Each setting is a flag (`--request-timeout 5s`), an environment variable (`COORDD_REQUEST_TIMEOUT=5s`) and a config file\n" +
	"line (`request-timeout 5s`). `coordd help serve` prints the same list. [Configuration](../operations/CONFIGURATION.md) covers\n" +
	"precedence, CONFIG SET and Redis's other directives.\n"

// referencePage renders the settings table as Markdown.
func referencePage() string {
	code := func(s string) string {
		if s == "" {
			return ""
		}
		return "`" + strings.ReplaceAll(s, "|", `\|`) + "`"
	}
	prose := strings.NewReplacer("|", `\|`, "*", `\*`)
	var page strings.Builder
	page.WriteString(referenceIntro)
	heading := ""
	for _, d := range Describe() {
		if d.Section != heading {
			heading = d.Section
			fmt.Fprintf(&page, "\n## %s\n\n| setting | value | default | meaning |\n| --- | --- | --- | --- |\n", heading)
		}
		fmt.Fprintf(&page, "| %s | %s | %s | %s |\n", code(d.Name), code(d.Syntax), code(d.Default), prose.Replace(d.Doc))
	}
	return page.String()
}

func TestReferencePage(t *testing.T) {
	want := referencePage()
	if *update {
		if err := os.WriteFile(referencePath, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(referencePath)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Error("docs/reference/SETTINGS.md is stale: run make docs")
	}
}
