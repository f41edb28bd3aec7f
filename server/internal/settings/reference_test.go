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
	"precedence, CONFIG SET and Redis's other directives.\n\n" +
	"If a setting has one of these marks, CONFIG SET can change it:\n\n" +
	"- *(node)*: It changes on one node only.\n" +
	"- *(cluster)*: The new value overrides those of all nodes.\n" +
	"- *(leader)*: The same, and until then the leader's value applies.\n"

// scopeMarks replace the sentences of scopeHelp, which referenceIntro states once.
var scopeMarks = map[config.Scope]string{
	config.Local:      " *(node)*",
	config.Replicated: " *(cluster)*",
	config.Password:   " *(cluster)*",
	config.Logged:     " *(leader)*",
}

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
	for _, part := range new(Settings).sections() {
		fmt.Fprintf(&page, "\n## %s\n\n| setting | value | default | meaning |\n| --- | --- | --- | --- |\n", part.title)
		for _, row := range part.rows {
			name := code(row.name) + scopeMarks[config.Lookup(row.redisName()).Scope]
			byDefault := code(row.defaultValue)
			meaning, hasNone := strings.CutSuffix(row.doc, defaultInDoc+"none.")
			if hasNone {
				byDefault = "none"
			}
			fmt.Fprintf(&page, "| %s | %s | %s | %s |\n", name, code(row.syntax), byDefault, prose.Replace(meaning))
		}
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
