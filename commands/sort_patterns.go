package commands

import (
	"strings"

	"coordd/commands/internal/handler"
)

// SortPatterns returns the BY and GET patterns through which SORT or SORT_RO, also
// inside FENCE, reads undeclared keys. It returns nil for other commands.
func SortPatterns(spec *Spec, args []string) (patterns []string) {
	if inner := Fenced(spec, args); len(inner) > 0 {
		args = inner
	}
	if !handler.IsKeyword(args[0], "SORT") && !handler.IsKeyword(args[0], "SORT_RO") {
		return nil
	}
	for i := 2; i < len(args); i++ {
		switch {
		case handler.IsKeyword(args[i], "LIMIT"):
			i += 2
		case handler.IsKeyword(args[i], "STORE"):
			i++
		case handler.IsKeyword(args[i], "BY"), handler.IsKeyword(args[i], "GET"):
			i++
			if i < len(args) && strings.Contains(args[i], "*") {
				patterns = append(patterns, args[i])
			}
		}
	}
	return patterns
}
