package node

import (
	"slices"
	"strings"
	"testing"

	"coordd/internal/syntax"
)

func wordsOf(list []syntax.Argument) (words []string) {
	for _, a := range list {
		words = append(words, a.Name, a.Token)
		words = append(words, wordsOf(a.Parts)...)
	}
	return words
}

// COMMAND DOCS and syntax errors rely on this.
func TestEverySyntaxParsesWhole(t *testing.T) {
	table := fullTable(t)
	isNotation := func(c rune) bool { return strings.ContainsRune(" []<>|.", c) }
	for _, command := range table.All() {
		for _, spec := range append(table.Subs(command.Name), command) {
			line := spec.Syntax
			if strings.Count(line, "[") != strings.Count(line, "]") || strings.Count(line, "<") != strings.Count(line, ">") {
				t.Errorf("%s: unbalanced brackets in %q", spec.Name, line)
			}
			parsed := wordsOf(syntax.Parse(line))
			for word := range strings.FieldsFuncSeq(line, isNotation) {
				if !slices.Contains(parsed, word) {
					t.Errorf("%s: %s of %q is lost", spec.Name, word, line)
				}
			}
			for option := range spec.OptionsSince {
				if syntax.Without(line, []string{option}) == line {
					t.Errorf("%s: OptionsSince names %s, which is no option of %q", spec.Name, option, line)
				}
			}
		}
	}
}
