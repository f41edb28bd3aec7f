package usage

import (
	"slices"
	"strings"
)

// grammar is what a line of syntax says about a command's options.
type grammar struct {
	operands  int // the arguments before the options
	options   []*option
	conflicts []Conflict
}

// option is a word in capitals.
type option struct {
	name     string
	parent   *option // that its bracket follows, as TOKEN in "TOKEN token [DETACH]"; may be nil
	hasValue bool
	hasList  bool // its value is the number of further arguments
}

// length returns how many of the arguments after the option belong to it.
func (o *option) length(rest []string) int {
	switch {
	case o.hasList:
		return 1 + min(count(rest[0]), len(rest)-1)
	case o.hasValue:
		return 1
	}
	return 0
}

// bracket is the state of parse within [ ] or < >, or outside all.
type bracket struct {
	parent       *option
	last         *option  // of the current alternative, or nil
	alternatives []string // the first option of each
}

// parse takes a syntax in the notation of Redis's documentation.
func parse(syntax string) *grammar {
	g, open := &grammar{}, []*bracket{{}}
	spaced := strings.NewReplacer("[", " [ ", "<", " [ ", "]", " ] ", ">", " ] ").Replace(syntax)
	for word := range strings.FieldsSeq(spaced) {
		switch b := open[len(open)-1]; {
		case word == "[":
			open = append(open, &bracket{parent: b.last})
		case word == "]":
			open = open[:len(open)-1]
		case word == "|":
			b.last = nil
		case word[0] >= 'A' && word[0] <= 'Z':
			g.add(b, word)
		case len(g.options) == 0:
			g.operands++
		case word == "...":
			g.options[len(g.options)-1].hasList = true
		default:
			g.options[len(g.options)-1].hasValue = true
		}
	}
	return g
}

func (g *grammar) add(b *bracket, name string) {
	if b.last == nil {
		for _, other := range b.alternatives {
			g.conflicts = append(g.conflicts, Conflict{other, name})
		}
		b.alternatives = append(b.alternatives, name)
	}
	b.last = &option{name: name, parent: b.parent}
	g.options = append(g.options, b.last)
}

// find returns nil if there is no such option. Like the parsers, it folds only ASCII letters.
func (g *grammar) find(arg string) *option {
	for _, o := range g.options {
		if len(arg) == len(o.name) && strings.EqualFold(arg, o.name) {
			return o
		}
	}
	return nil
}

func (g *grammar) conflict(a, b string) bool {
	return slices.Contains(g.conflicts, Conflict{a, b}) || slices.Contains(g.conflicts, Conflict{b, a})
}
