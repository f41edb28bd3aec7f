package server_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"coordd/internal/testing/short"
)

// TestOutsideModule follows docs/guides/EMBEDDING.md in a new module next to a clone of HEAD:
// it saves every Go block and runs every shell block.
func TestOutsideModule(t *testing.T) {
	short.Skip(t)
	root, err := filepath.Abs("..")
	must(t, err)
	guide, err := os.ReadFile("../docs/guides/EMBEDDING.md")
	must(t, err)
	app := t.TempDir()
	run := func(args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir = app
		cmd.Env = append(cmd.Environ(), "GOWORK=off", "GOFLAGS="+os.Getenv("GOFLAGS")+" -trimpath -vet=off '-gcflags=coordd/...=-N -l -dwarf=false'")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%q: %v\n%s", args, err, out)
		}
		return string(out)
	}
	// In CI the checkout may belong to another user, which git refuses by default.
	run("git", "-c", "safe.directory=*", "clone", "-q", "--no-local", "--depth=1",
		"--upload-pack=git -c 'safe.directory=*' upload-pack", root, "../coordd")
	run("go", "mod", "init", "example.com/app")
	run("cp", "../coordd/go.sum", ".") // avoids asking the checksum database
	var script string
	for _, block := range regexp.MustCompile("(?s)```(go|sh)\n(.*?)```").FindAllStringSubmatch(string(guide), -1) {
		if code := block[2]; block[1] == "sh" {
			script += code
		} else { // starts with "// NAME.go"
			must(t, os.WriteFile(filepath.Join(app, strings.Fields(code)[1]), []byte(code), 0o600))
		}
	}
	if out := run("sh", "-ec", script); !strings.Contains(out, "starts: 1\n") {
		t.Errorf("unexpected output:\n%s", out)
	}
}
