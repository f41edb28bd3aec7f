package rig

import (
	"path/filepath"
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
