package integration

import (
	"bytes"
	"os"
	"testing"

	"coordd/integration/internal/rig"
)

// Executing a template calls methods by name, so the linker would keep all exported methods of all
// packages. That makes the binary, and the part of it that a node has in memory, a third larger.
func TestBinaryExecutesNoTemplate(t *testing.T) {
	program, err := os.ReadFile(rig.Binary(t))
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(program, []byte("text/template.(*state).evalField")) {
		t.Error("the binary can execute templates; find the caller with go build -ldflags=-dumpdep")
	}
}
