package manual

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"coordd/integration/internal/rig"
)

// Every test that these pages name is there.
func TestNamedTestsAreThere(t *testing.T) {
	there := map[string]bool{}
	declared := regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w+)\(`)
	err := filepath.WalkDir(rig.Path(t), func(path string, d fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for _, name := range declared.FindAllSubmatch(source, -1) {
			there[string(name[1])] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"SECURITY.md", "docs/internals/TESTING.md", "docs/reference/GUARANTEES.md", "raftfsm/PITFALLS.md"} {
		page, err := os.ReadFile(rig.Path(t, path))
		if err != nil {
			t.Fatal(err)
		}
		named := regexp.MustCompile("`((?:Test|Fuzz)\\w+)`").FindAllSubmatch(page, -1)
		if len(named) == 0 {
			t.Errorf("%s names no test", path)
		}
		for _, name := range named {
			if !there[string(name[1])] {
				t.Errorf("%s: there is no test %s", path, name[1])
			}
		}
	}
}
