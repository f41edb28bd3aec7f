// Package doctest lets tests write generated documentation, and fail when it is stale.
package doctest

import (
	"os"
	"strings"
	"testing"
)

const (
	blockStart = "<!-- Written by `make docs`. Do not edit. -->\n\n"
	blockEnd   = "\n<!-- End of generated text. -->\n"
)

// Page checks that the file at path holds want. With update it writes the file instead.
func Page(t *testing.T, path, want string, update bool) {
	t.Helper()
	if update {
		if err := os.WriteFile(path, []byte(want), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if read(t, path) != want {
		t.Errorf("%s is stale: run make docs", path)
	}
}

// Block is Page for the marked part of a file.
func Block(t *testing.T, path, want string, update bool) {
	t.Helper()
	before, rest, _ := strings.Cut(read(t, path), blockStart)
	_, after, ok := strings.Cut(rest, blockEnd)
	if !ok {
		t.Fatalf("%s lacks the markers %q and %q", path, blockStart, blockEnd)
	}
	Page(t, path, before+blockStart+want+blockEnd+after, update)
}

func read(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
