package upgrade

import (
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"coordd/integration/internal/build"
	"coordd/internal/testing/testrig/cluster"
)

// onlyVersions matches the report of the constants that are meant to change.
var onlyVersions = regexp.MustCompile(`^(\S+: (LatestFeatureVersion|RedisVersion): value changed .*\n)+$`)

func TestGoAPI(t *testing.T) {
	if testing.Short() {
		t.Skip("needs the releases from git history")
	}
	apidiff := filepath.Join(t.TempDir(), "apidiff")
	if err := cluster.BuildProgram("../../internal/tools/apidiff", ".", apidiff); err != nil {
		t.Fatal(err)
	}
	releases := build.Releases()
	for i, release := range releases {
		t.Run(release.Version, func(t *testing.T) {
			if i < len(releases)-1 {
				cluster.ReleaseOnly(t) // the latest is compatible with it
			}
			old := release.Source(t)
			noNewPackages := fmt.Sprint("-no-new-packages=", i == len(releases)-1)
			out, err := exec.Command(apidiff, append([]string{noNewPackages, old.Root, build.Current(t).Root}, old.Flags...)...).CombinedOutput()
			if err != nil && !onlyVersions.Match(out) {
				t.Errorf("apidiff: %v\n%s", err, out)
			}
		})
	}
	t.Run("Checker", func(t *testing.T) { testAPIChecker(t, apidiff) })
	t.Run("CheckerOfAdditions", func(t *testing.T) { testAPIAdditions(t, apidiff) })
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

func testAPIAdditions(t *testing.T, apidiff string) {
	files := map[string]string{
		"go.mod": "module m\ngo 1.26\n",
		"p/p.go": `package p; import "m/internal/x"; type Alias = x.T; type Sealed = x.I; type Outer struct{ *inner }; type inner struct{ *Outer }`,
		"p/t.go": "package p; type T struct{ A int }; type Moved struct{ A int }; func (Moved) M() {}",

		"internal/x/x.go":        "package x; type T struct{ A int }; type I interface{ m() }",
		"server/s.go":            "package server",
		"server/servertest/s.go": "package servertest",
		"server/other/o.go":      "package other",
		"client/c.go":            "package client",
	}
	before := writeFiles(t, files)
	for _, c := range []struct {
		name    string
		changed map[string]string
		want    []string // every line of the report, up to ": added" or " added"
	}{
		{"allowed", map[string]string{
			"server/new.go":            "package server; func New() {}",
			"server/servertest/new.go": "package servertest; func New() {}",
			"client/new.go":            "package client; func New() {}",
			"p/new.go":                 "package p; type hidden struct{ A int }; func (T) m() {}",
			"p/t.go":                   `package p; import "m/internal/y"; type T struct{ A, b int }; type Moved = y.Moved`,
			"internal/y/y.go":          "package y; type Moved struct{ A int }; func (Moved) M() {}",
			"integration/i.go":         "package integration",
			"bench/b.go":               "package bench",
			"examples/e/e.go":          "package e",
			"cmd/c/main.go":            "package main; func main() {}",
			"tests/t_test.go":          "package tests",
		}, nil},
		{"packages", map[string]string{"q/q.go": "package q", "client/sub/s.go": "package sub"},
			[]string{"m/client/sub: package", "m/q: package"}},
		{"removed name", map[string]string{"p/t.go": "package p; type T struct{ A int }"}, []string{"m/p: Moved: removed"}},
		{"removed package", map[string]string{"client/c.go": "package main"}, []string{"m/client: package removed"}},
		{"names", map[string]string{
			"p/new.go":            "package p; const C = 1; func F() {}; type U int; var V int",
			"server/other/new.go": "package other; func New() {}",
		}, nil},
		{"members", map[string]string{"p/t.go": strings.Replace(files["p/t.go"], "A int", "A, B int", 1) + "; func (T) M() {}; func (*T) P() {}"},
			nil},
		{"promoted members", map[string]string{"p/p.go": strings.Replace(files["p/p.go"], "*Outer", "*Outer; B int", 1) + "; func (inner) M() {}"},
			nil},
		{"members of aliases", map[string]string{"internal/x/x.go": "package x; type T struct{ A, B int }; func (*T) P() {}; type I interface{ m(); N() }"},
			nil},
	} {
		after := maps.Clone(files)
		maps.Copy(after, c.changed)
		out, err := exec.Command(apidiff, "-no-new-packages", before, writeFiles(t, after)).CombinedOutput()
		got := regexp.MustCompile(`:? added.*`).ReplaceAllString(strings.TrimSpace(string(out)), "")
		if (err == nil) != (c.want == nil) || got != strings.Join(c.want, "\n") {
			t.Errorf("%s: got %q (%v), want %q", c.name, got, err, c.want)
		}
	}
}
