package upgrade

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"coordd/integration/internal/build"
	"coordd/internal/testing/testrig/cluster"
)

// TestGoAPI compares with the latest release only, since that is compatible with the earlier ones.
func TestGoAPI(t *testing.T) {
	if testing.Short() {
		t.Skip("needs the releases from git history")
	}
	apidiff := filepath.Join(t.TempDir(), "apidiff")
	if err := cluster.BuildProgram("../../internal/tools/apidiff", ".", apidiff); err != nil {
		t.Fatal(err)
	}
	releases := build.Releases()
	old := releases[len(releases)-1].Source(t)
	if out, err := exec.Command(apidiff, append([]string{old.Root, build.Current(t).Root}, old.Flags...)...).CombinedOutput(); err != nil {
		t.Errorf("apidiff: %v\n%s", err, out)
	}
	t.Run("Checker", func(t *testing.T) { testAPIChecker(t, apidiff) })
}

func testAPIChecker(t *testing.T, apidiff string) {
	const api = "type T struct{ A int }; type I interface{ M() }"
	module := func(changed, source string) string {
		files := map[string]string{"go.mod": "module m\ngo 1.26\n"}
		for _, dir := range []string{"server", "server/servertest", "client", "store"} {
			files[dir+"/a.go"] = "package p; " + api
		}
		files[changed+"/a.go"] = "package p; " + source
		return writeFiles(t, files)
	}
	before := module("store", api)
	for _, c := range []struct{ dir, source, want string }{
		{"server", api + "; func New() {}", ""},
		{"server", strings.Replace(api, "A int", "", 1), "T.A: removed"},
		{"server/servertest", strings.Replace(api, "M()", "M(); N()", 1), "I.N: added"},
		{"client", "", "T: removed"},
		{"store", "", ""},
	} {
		out, err := exec.Command(apidiff, before, module(c.dir, c.source)).CombinedOutput()
		if (err == nil) != (c.want == "") || !strings.Contains(string(out), c.want) {
			t.Errorf("%s with %q: got %q (%v), want %q", c.dir, c.source, out, err, c.want)
		}
	}
}
