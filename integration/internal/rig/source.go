package rig

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"coordd/internal/testing/testrig/cluster"
)

// Path returns the absolute form of a path from the module's root.
func Path(t testing.TB, elems ...string) string {
	t.Helper()
	root, err := cluster.ModuleRoot()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(root, filepath.Join(elems...))
}

// ReadFile returns the text of a file, given its path from the module's root.
func ReadFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(Path(t, path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// WriteExample copies a file that the guide shows into dir, and replaces each of the old texts.
func WriteExample(t *testing.T, dir, name string, oldNew ...string) {
	text := ReadFile(t, name)
	for pair := range slices.Chunk(oldNew, 2) {
		if !strings.Contains(text, pair[0]) {
			t.Fatalf("%s has no %q", name, pair[0])
		}
		text = strings.Replace(text, pair[0], pair[1], 1)
	}
	if err := os.WriteFile(filepath.Join(dir, filepath.Base(name)), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
