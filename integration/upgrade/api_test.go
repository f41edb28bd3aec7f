package upgrade

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"coordd/integration/cluster"
	"coordd/integration/internal/build"
)

// onlyVersions matches the report of the constants that are meant to change.
var onlyVersions = regexp.MustCompile(`^(\S+: (LatestFeatureVersion|RedisVersion): value changed .*\n)+$`)

func TestGoAPI(t *testing.T) {
	if testing.Short() {
		t.Skip("needs the releases from git history")
	}
	apidiff := filepath.Join(t.TempDir(), "apidiff")
	if err := cluster.BuildProgram("../apidiff", ".", apidiff); err != nil {
		t.Fatal(err)
	}
	for _, release := range build.Releases() {
		t.Run(release.Version, func(t *testing.T) {
			old := release.Source(t)
			out, err := exec.Command(apidiff, append([]string{old.Root, build.Current(t).Root}, old.Flags...)...).CombinedOutput()
			if err != nil && !onlyVersions.Match(out) {
				t.Errorf("apidiff: %v\n%s", err, out)
			}
		})
	}
	t.Run("Checker", func(t *testing.T) { testAPIChecker(t, apidiff) })
}

func testAPIChecker(t *testing.T, apidiff string) {
	const (
		original = "type T struct{ A int }; func (T) M() {}; type I interface{ M() }; const C = 1"
		aliases  = `import "m/internal/x"; type T = x.T; type I = x.I; const C = x.C`
	)
	module := func(public, internal string) string {
		return writeFiles(t, map[string]string{
			"go.mod":          "module m\ngo 1.26\n",
			"p/p.go":          "package p; " + public,
			"user/user.go":    `package user; import "m/p"; func F(p.I) *p.T { return nil }`,
			"internal/x/x.go": "package x; " + internal,
			"bench/b.go":      "package bench; " + internal,
		})
	}
	edit := strings.ReplaceAll
	before := module(original, "func NotPublic() {}")
	for _, c := range []struct{ name, public, internal, want string }{
		{"added function", original + "; func New() {}", "", ""},
		{"moved", aliases, original, ""},
		{"moved and renamed", edit(aliases, "x.T", "x.U"), edit(original, "T", "U"), ""},
		{"changed constant", edit(original, "1", "2"), "", "C: value changed"},
		{"moved without a field", aliases, edit(original, "A int", ""), "T.A: removed"},
		{"moved with a changed method", aliases, edit(original, "M() {}", "M(int) {}"), "T.M: changed"},
		{"moved with a new interface method", aliases, edit(original, "{ M() }", "{ M(); N() }"), "I.N: added"},
	} {
		out, err := exec.Command(apidiff, before, module(c.public, c.internal)).CombinedOutput()
		if (err == nil) != (c.want == "") || !strings.Contains(string(out), c.want) {
			t.Errorf("%s: got %q (%v), want %q", c.name, out, err, c.want)
		}
	}
}
