package build

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
)

// A Patch changes the source for one build only, so the server needs no test hooks.
type Patch struct {
	Edits []Edit
	Files map[string]string // contents of added files, by path relative to the module root
}

// An Edit replaces one piece of text.
type Edit struct {
	File     string // relative to the module root
	Old, New string // Old must occur exactly once
}

// WriteOverlay writes the patched files of the module at root into dir, and returns
// the argument for go build -overlay.
func WriteOverlay(root, dir string, patches ...Patch) (string, error) {
	texts := map[string]string{}
	var edits []Edit
	for _, p := range patches {
		maps.Copy(texts, p.Files)
		edits = append(edits, p.Edits...)
	}
	for _, e := range edits {
		text, edited := texts[e.File]
		if !edited {
			source, err := os.ReadFile(filepath.Join(root, e.File))
			if err != nil {
				return "", err
			}
			text = string(source)
		}
		if n := strings.Count(text, e.Old); n != 1 {
			return "", fmt.Errorf("%s has %d matches, want 1, for:\n%s", e.File, n, e.Old)
		}
		texts[e.File] = strings.Replace(text, e.Old, e.New, 1)
	}
	var overlay struct{ Replace map[string]string }
	overlay.Replace = map[string]string{}
	for name, text := range texts {
		path := filepath.Join(dir, strings.ReplaceAll(name, "/", "_"))
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return "", err
		}
		overlay.Replace[filepath.Join(root, name)] = path
	}
	list, err := json.Marshal(overlay)
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, list, 0o644)
}
