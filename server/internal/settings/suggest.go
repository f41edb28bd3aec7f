package settings

import "strings"

// suggestName returns a hint that names the closest of names, or "" if none is close.
func suggestName(typed string, names []string) string {
	typed = strings.ReplaceAll(typed, "_", "-")
	hint, limit := "", min(3, len(typed))
	for _, name := range names {
		if len(typed) >= len(name)+limit {
			continue
		}
		if d := editDistance(typed, name); d < limit {
			hint, limit = " (did you mean "+name+"?)", d
		}
	}
	return hint
}

// editDistance is the Levenshtein distance in bytes.
func editDistance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0]++
		for j := range len(b) {
			if a[i] != b[j] {
				diagonal++
			}
			diagonal, row[j+1] = row[j+1], min(diagonal, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
