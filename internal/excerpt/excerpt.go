// Package excerpt shortens the texts of a table so that different ones still look different.
package excerpt

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// The bytes that are shown around a difference. Those before it usually name the field.
const (
	bytesBefore = 24
	bytesAfter  = 16
)

// Distinct returns an excerpt for each text: its first head bytes, and the places where it begins to differ from each
// other text. An ellipsis stands for each part that is left out.
func Distinct(texts []string, head int, ellipsis string) []string {
	sorted := slices.Compact(slices.Sorted(slices.Values(texts)))
	byText := make(map[string]string, len(sorted))
	visitForks(sorted, nil, func(text string, forks []int) { byText[text] = cut(text, head, forks, ellipsis) })
	excerpts := make([]string, len(texts))
	for i, text := range texts {
		excerpts[i] = byText[text]
	}
	return excerpts
}

// visitForks visits each of some sorted, different texts with the ascending offsets at which others part from it.
// forks has those that the texts share.
func visitForks(texts []string, forks []int, visit func(text string, forks []int)) {
	if len(texts) <= 1 {
		for _, text := range texts {
			visit(text, forks)
		}
		return
	}
	first, last, at := texts[0], texts[len(texts)-1], 0
	for at < len(first) && first[at] == last[at] {
		at++
	}
	forks = append(forks, at)
	for len(texts) > 0 {
		same := 1
		for same < len(texts) && at < len(texts[0]) && texts[same][at] == texts[0][at] {
			same++
		}
		visitForks(texts[:same], forks, visit)
		texts = texts[same:]
	}
}

func cut(text string, head int, forks []int, ellipsis string) string {
	end := runeStart(text, head)
	var out strings.Builder
	out.WriteString(text[:end])
	for _, fork := range forks {
		from, to := runeStart(text, fork-bytesBefore), runeStart(text, fork+bytesAfter)
		if from > end {
			out.WriteString(ellipsis)
			end = from
		}
		if to > end {
			out.WriteString(text[end:to])
			end = to
		}
	}
	if end < len(text) {
		out.WriteString(ellipsis)
	}
	return out.String()
}

// runeStart moves an offset into text, and back to the start of its character.
func runeStart(text string, offset int) int {
	if offset >= len(text) {
		return len(text)
	}
	start := max(offset, 0)
	for start > 0 && start > offset-utf8.UTFMax && !utf8.RuneStart(text[start]) {
		start--
	}
	return start
}
