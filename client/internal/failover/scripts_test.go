package failover

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Released clients tell the cluster's errors from a script's by these texts.
func TestEveryErrorOfTheServerIsKnown(t *testing.T) {
	literal, found := regexp.MustCompile(`"((?:CLUSTERDOWN|TRYAGAIN|UNKNOWN|LOADING|BUSY|STALE) [^"]+)"`), 0
	check := func(path string, _ fs.DirEntry, err error) error {
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for _, match := range literal.FindAllSubmatch(source, -1) {
			found++
			if !clusterError.Match(match[1]) {
				t.Errorf("%s: clients take %q for a script's error", path, match[1])
			}
		}
		return err
	}
	err := errors.Join(filepath.WalkDir("../../../commands", check), filepath.WalkDir("../../../commands/state", check))
	if err != nil || found == 0 {
		t.Fatalf("found %d texts: %v", found, err)
	}
}
