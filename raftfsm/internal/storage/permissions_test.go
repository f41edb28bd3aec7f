package storage

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Files and dangling symlinks are rejected; a missing directory is not.
func TestAccessibleRejectsNonDirectories(t *testing.T) {
	dir := t.TempDir()
	file, link := filepath.Join(dir, "file"), filepath.Join(dir, "link")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(filepath.Join(dir, "unmounted"), link); err != nil {
		t.Fatal(err)
	}
	for path, says := range map[string]string{file: "is not a directory", link: "is a dangling symlink", dir + "/new": ""} {
		err := Accessible(path)
		if says == "" && err != nil || says != "" && (err == nil || !strings.Contains(err.Error(), says)) {
			t.Errorf("%s: %v", path, err)
		}
	}
}
