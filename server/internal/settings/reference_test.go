package settings

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"coordd/frontend/config"
	"coordd/server/internal/doctest"
)

var update = flag.Bool("update", false, "write the generated documentation (make docs)")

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

// scopeTable lists the settings by what CONFIG SET does with them.
func scopeTable() string {
	names := func(scopes ...config.Scope) string {
		var list []string
		for _, row := range new(Settings).rows() {
			if slices.Contains(scopes, config.Lookup(row.redisName()).Scope) {
				list = append(list, "`"+row.redisName()+"`")
			}
		}
		slices.Sort(list)
		return strings.Join(list, ", ")
	}
	return "| CONFIG SET changes | settings |\n| --- | --- |\n" +
		"| all nodes (replicated) | " + names(config.Replicated, config.Logged, config.Password) + " |\n" +
		"| one node | " + names(config.Local) + " |\n"
}

func TestReferencePage(t *testing.T) {
	doctest.Page(t, referencePath, referencePage(), *update)
	doctest.Block(t, "../../../docs/operations/CONFIGURATION.md", scopeTable(), *update)
}
