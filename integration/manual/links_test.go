package manual

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"coordd/integration/internal/rig"
)

var (
	markdownFence   = regexp.MustCompile("(?ms)^```.*?^```$")
	markdownHeading = regexp.MustCompile(`(?m)^#+ (.*)$`)
	relativeLink    = regexp.MustCompile(`\]\(([^():\s]+)\)`)
	notInAnchor     = regexp.MustCompile(`[^\pL\pN _-]`)
	// quotedPath matches a directory or source file in backticks, but not pkg.Name.
	quotedPath = regexp.MustCompile("`((?:[\\w-]+/)+[\\w-]*|[a-zA-Z][\\w/-]*\\.(?:go|md|py|mjs))`")
)

// repositoryPaths lists all files and directories, relative to the module root.
func repositoryPaths(t *testing.T) (paths []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(rig.Path(t)), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if d.IsDir() && (strings.HasPrefix(d.Name(), ".") || d.Name() == "node_modules") {
			return fs.SkipDir
		}
		paths = append(paths, name)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

// markdownPages returns the text of every Markdown file by its path.
func markdownPages(t *testing.T) map[string]string {
	t.Helper()
	root, pages := rig.Path(t), map[string]string{}
	for _, name := range repositoryPaths(t) {
		if path.Ext(name) != ".md" {
			continue
		}
		text, err := os.ReadFile(path.Join(root, name))
		if err != nil {
			t.Fatal(err)
		}
		pages[name] = string(text)
	}
	return pages
}

// hasAnchor reports whether a heading of the page has this anchor on GitHub.
func hasAnchor(page, anchor string) bool {
	for _, heading := range markdownHeading.FindAllStringSubmatch(markdownFence.ReplaceAllString(page, ""), -1) {
		if anchor == strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(heading[1]), ""), " ", "-") {
			return true
		}
	}
	return false
}

func TestDocsLinks(t *testing.T) {
	root, pages := rig.Path(t), markdownPages(t)
	for name, text := range pages {
		for _, link := range relativeLink.FindAllStringSubmatch(markdownFence.ReplaceAllString(text, ""), -1) {
			file, anchor, _ := strings.Cut(link[1], "#")
			target := name
			if file != "" {
				target = path.Join(path.Dir(name), file)
			}
			if _, err := os.Stat(path.Join(root, target)); err != nil {
				t.Errorf("%s: broken link %s", name, link[1])
			} else if anchor != "" && !hasAnchor(pages[target], anchor) {
				t.Errorf("%s: no heading for link %s", name, link[1])
			}
		}
	}
}

// A path may omit leading directories. One without an extension is checked only if
// it starts in the repository, since it could be an import path or a platform.
func TestDocsSourcePaths(t *testing.T) {
	exists, suffixes := map[string]bool{}, map[string]bool{}
	for _, name := range repositoryPaths(t) {
		exists[name] = true
		for ; name != ""; _, name, _ = strings.Cut(name, "/") {
			suffixes[name] = true
		}
	}
	for name, text := range markdownPages(t) {
		for _, quoted := range quotedPath.FindAllStringSubmatch(text, -1) {
			source := path.Clean(strings.TrimPrefix(quoted[1], "coordd/"))
			first, _, _ := strings.Cut(source, "/")
			ours := path.Ext(source) != "" || exists[first] || exists[path.Join(path.Dir(name), first)]
			if ours && !suffixes[source] {
				t.Errorf("%s: %s does not exist", name, quoted[1])
			}
		}
	}
}
