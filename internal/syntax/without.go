package syntax

import (
	"slices"
	"strings"
)

// Without returns a line of syntax as it was before some options were added. An option takes with it the rest of
// its brackets, or of its alternative.
func Without(line string, options []string) string {
	r := remover{parser: newParser(line), options: options}
	return strings.Join(r.sequence(), " ")
}

type remover struct {
	*parser
	options []string
}

// sequence returns the words and brackets that stay, up to the end of an alternative.
func (r remover) sequence() (kept []string) {
	for {
		switch r.next() {
		case "", "]", ">", "|":
			return kept
		case "[", "<":
			if text := r.brackets(); text != "" {
				kept = append(kept, text)
			}
		default:
			kept = append(kept, r.take())
		}
	}
}

// brackets reads from an opening bracket to its end, and returns what stays of it.
func (r remover) brackets() string {
	var kept []string
	opening, end := r.take(), "|"
	for end == "|" {
		isRemoved := slices.Contains(r.options, r.next())
		alternative := r.sequence()
		if !isRemoved {
			kept = append(kept, strings.Join(alternative, " "))
		}
		end = r.take()
	}
	switch {
	case len(kept) == 0:
		return ""
	case len(kept) == 1 && opening == "<":
		return kept[0]
	}
	return opening + strings.Join(kept, " | ") + end
}
