package runner

import (
	"slices"
	"strings"
)

// mergeSections puts the sections of a new page into an old one. A section replaces the one
// with the same title, or is added at the end. Each gets the note below its title, because the
// old page's introduction, which is kept, does not describe it.
func mergeSections(old, page, note string) string {
	const heading = "\n## "
	merged := strings.Split(old, heading)
	for _, section := range strings.Split(page, heading)[1:] {
		title, body, _ := strings.Cut(section, "\n")
		section = title + "\n\n" + note + "\n" + body
		if i := slices.IndexFunc(merged, func(s string) bool { return strings.HasPrefix(s, title+"\n") }); i >= 0 {
			merged[i] = section
		} else {
			merged = append(merged, section)
		}
	}
	return strings.Join(merged, heading)
}
