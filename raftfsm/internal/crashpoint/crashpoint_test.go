package crashpoint

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestRecordListsEveryState(t *testing.T) {
	if dir := os.Getenv("CRASHPOINT_DIR"); dir != "" {
		a, b := filepath.Join(dir, "a"), filepath.Join(dir, "b")
		f, createErr := os.Create(a)
		_, writeErr := f.WriteString(strings.Repeat("x", sectorSize+1))
		if err := errors.Join(createErr, writeErr, os.Rename(a, b), f.Sync(), SetProgress(dir, 1), os.Remove(b)); err != nil {
			t.Fatal(err)
		}
		return
	}
	dir := t.TempDir()
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "CRASHPOINT_DIR="+dir)
	images, err := Record(cmd, dir)
	if errors.Is(err, ErrUnsupported) {
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, m := range images {
		for name, content := range m.files {
			got = append(got, fmt.Sprintf("%s: %s has %d, progress %d", m.Name, name, strings.Count(content.Value(), "x"), m.Progress))
		}
	}
	want := []string{
		"kill after create: a has 0, progress 0",
		"torn write a: a has 1, progress 0",
		"torn write a: a has 512, progress 0",
		"kill after write a: a has 513, progress 0",
		"kill after rename: b has 513, progress 1",
		"power loss after rename: b has 0, progress 0",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
