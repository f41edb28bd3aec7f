package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"coordd/integration/internal/build"
	"coordd/internal/features"
	"coordd/internal/testing/testrig/cluster"
)

func TestPythonAPI(t *testing.T) {
	if testing.Short() {
		t.Skip("needs the releases from git history")
	}
	const src = "client/python/src"
	python, current := cluster.CondaPython(t), filepath.Join(build.Current(t).Root, src)
	compare := func(old, now string) ([]byte, error) {
		return exec.Command(python, "testdata/python_api.py", old, now).CombinedOutput()
	}
	for _, release := range build.Releases() {
		if release.FeatureVersion < features.V8 { // the promise begins with 0.8.0
			continue
		}
		if out, err := compare(filepath.Join(release.Source(t).Root, src), current); err != nil {
			t.Errorf("since %s: %v\n%s", release.Version, err, out)
		}
	}

	// The checker must follow the public names into the private modules that define them.
	for _, c := range []struct{ file, old, new, want string }{
		{"_client.py", "def fenced_lock(", "def renamed(", "fenced_lock"},
		{"asyncio/_client.py", "def connect(", "def connect(added, ", "added"},
		{"errors.py", "class LostError", "class Renamed", "LostError"},
	} {
		broken := t.TempDir()
		if err := os.CopyFS(broken, os.DirFS(current)); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(broken, "coordd", c.file)
		text, err := os.ReadFile(path)
		if err == nil {
			err = os.WriteFile(path, []byte(strings.ReplaceAll(string(text), c.old, c.new)), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
		if out, err := compare(current, broken); err == nil || !strings.Contains(string(out), c.want) {
			t.Errorf("after changing %q: got %q (%v)", c.old, out, err)
		}
	}
}
