package late

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// errorText finds the prefix of a text that becomes an error, a constant or a result.
var errorText = regexp.MustCompile(`(?:(?:Error|failure|errors.New|return)[\w.( ]*[( ]|= )"([A-Z]{3,}) `)

func TestEveryErrorPrefixHasARow(t *testing.T) {
	listed := map[string]bool{}
	for _, e := range errorTable {
		listed[strings.Fields(e.reply)[0]] = true
	}
	// These are not errors, or never leave the server.
	ignored := strings.Fields("ACL BACKLOG DELAYED DNS FUNCTION GRANT HTTP JSON LIST PLAN TLS WRONGGROUP")
	source, found := os.DirFS("../../.."), map[string]bool{}
	for _, dir := range []string{"commands", "frontend", "resp", "server", "internal/resputil"} {
		err := fs.WalkDir(source, dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := fs.ReadFile(source, path)
			for _, match := range errorText.FindAllStringSubmatch(string(text), -1) {
				prefix := match[1]
				if !listed[prefix] && !slices.Contains(ignored, prefix) {
					t.Errorf("%s: errorTable has no row for %s", path, prefix)
				}
				found[prefix] = true
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for prefix := range listed {
		if !found[prefix] {
			t.Errorf("the server has no error %s", prefix)
		}
	}
}
