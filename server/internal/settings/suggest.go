package settings

import (
	"strings"

	"github.com/agnivade/levenshtein"
)

// suggestName returns a hint that names the closest of names, or "" if none is close.
func suggestName(typed string, names []string) string {
	typed = strings.ReplaceAll(typed, "_", "-")
	hint, limit := "", min(3, len(typed))
	for _, name := range names {
		if len(typed) >= len(name)+limit {
			continue
		}
		if d := levenshtein.ComputeDistance(typed, name); d < limit {
			hint, limit = " (did you mean "+name+"?)", d
		}
	}
	return hint
}
