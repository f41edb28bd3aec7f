package node

import (
	"flag"
	"os"
	"testing"

	"coordd/commands"
	"coordd/server/internal/doctest"
)

var updateDocs = flag.Bool("update", false, "write the generated documentation (make docs)")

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
	commandsPage, err := os.ReadFile("../../../docs/reference/COMMANDS.md")
	if err != nil {
		t.Fatal(err)
	}
	doctest.Block(t, compatibilityPage, compatibilityText(fullTable(t), string(commandsPage)), *updateDocs)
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
