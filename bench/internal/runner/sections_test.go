package runner

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestMergeSections(t *testing.T) {
	const output = "## D\n\nnew d\n\n## B\n\nnew b\n"
	for _, c := range []struct{ page, want string }{
		{"", output},
		{
			"# Page\n\nintro\n\n## BC\n\nold bc\n\n## B\n\n### Part\n\nold b\n\n## A\n\nold a\n",
			"# Page\n\nintro\n\n## BC\n\nold bc\n\n## B\n\nnew b\n\n## A\n\nold a\n\n## D\n\nnew d\n",
		},
	} {
		got := mergeSections(c.page, output)
		if got != c.want {
			t.Errorf("got\n%s\nwant\n%s", got, c.want)
		}
		if again := mergeSections(got, output); again != c.want {
			t.Errorf("a second merge gives\n%s", again)
		}
	}
}

// runOnPage runs a suite in a tree that has only its page, and returns the page. Each line that
// says how a section was measured is cut down to its command.
func runOnPage(t *testing.T, s Suite, page, args string) string {
	root := t.TempDir()
	path := filepath.Join(root, "bench", s.Page)
	if err := os.Mkdir(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
		t.Fatal(err)
	}
	options, err := s.parseFlags(root, strings.Fields(args), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.run(t.Context(), options); err != nil {
		t.Log(err)
	}
	origin := regexp.MustCompile("Measured by `(.*)` " + `on \d{4}-\d\d-\d\d at \S+ \(.* cores?; Peer 1\.0\)\.`)
	return origin.ReplaceAllString(readFile(path), "$1")
}

func TestARunReplacesOnlyItsSections(t *testing.T) {
	const oldA, oldB = "## a\n\nold\n\n", "## b\n\nold\n\n### Failed\n\n- old\n\n"
	const newA, newB = "## a\n\nmake bench-x\n\n", "## b\n\nmake bench-x\n\n"
	page := func(sections string) string { return "# Page\n\n" + sections + "## other\n\nkept\n" }
	for _, c := range []struct {
		name, args, failing, want string
		sections                  bool
	}{
		{name: "a full run", want: newA + newB},
		{name: "a failure", failing: "b", want: newA + newB + "### Failed\n\n- b: refused\n\n"},
		{name: "some rows", args: "-run b", want: oldA + oldB},
		{name: "one section", args: "-run b", sections: true, want: oldA + "## b\n\nmake bench-x BENCH=\"-run='b'\"\n\n"},
	} {
		s := Suite{Name: "x", Page: ResultsPage, Sections: c.sections, NoServer: true}
		s.Run = func(b *B) {
			for _, name := range []string{"a", "b"} {
				b.Run(name, func(b *B) {
					b.Section(name, "Peer 1.0")
					if name == c.failing {
						b.Fatal("refused")
					}
				})
			}
		}
		if got := runOnPage(t, s, page(oldA+oldB), c.args); got != page(c.want) {
			t.Errorf("%s leaves\n%s\nwant\n%s", c.name, got, page(c.want))
		}
	}
}

func TestTheCommandHasFlagsButNoPaths(t *testing.T) {
	args := []string{"-turn", "1s", "-rounds", "3", "-dir", "/data", "-out", "/page", "-redis", os.Args[0]}
	options, err := Suite{Name: "compare", Target: "bench"}.parseFlags("/", args, io.Discard)
	if want := `make bench BENCH="-rounds=3 -turn=1s"`; err != nil || options.command != want {
		t.Errorf("the command is %s, want %s; error %v", options.command, want, err)
	}
}
