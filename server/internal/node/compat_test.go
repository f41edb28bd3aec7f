package node

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"coordd/commands"
)

var updateDocs = flag.Bool("update", false, "write docs/reference/COMPATIBILITY.md (make docs)")

const compatibilityPage = "../../../docs/reference/COMPATIBILITY.md"

// fullTable is every command that a node has.
func fullTable(t *testing.T) *commands.Table {
	t.Helper()
	n, err := New(mustParse(t, []string{"--dir", t.TempDir()}), Options{})
	if err != nil {
		t.Fatal(err)
	}
	return n.table
}

// The page says what is so.
func TestCompatibilityPage(t *testing.T) {
	page := compatibilityText(fullTable(t))
	if *updateDocs {
		writeDoc(t, compatibilityPage, page)
	}
	there, err := os.ReadFile(compatibilityPage)
	if err != nil {
		t.Fatal(err)
	}
	if string(there) != page {
		t.Errorf("%s is stale: run make docs", filepath.Clean(compatibilityPage))
	}
}

// Every command of Redis 7.4 is offered, or refused with a reason.
func TestNoCommandIsForgotten(t *testing.T) {
	for _, name := range missingCommands(fullTable(t)) {
		t.Errorf("%s is neither in the table of commands nor in commands.Refusals", name)
	}
}

// What is said of commands is said of commands that exist.
func TestNotesReferToExistingCommands(t *testing.T) {
	for _, what := range strayNotes(fullTable(t)) {
		t.Errorf("%s: there is no such command", what)
	}
}

func writeDoc(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}
