// Package syntax parses the one-line syntax of a command for COMMAND DOCS, and explains syntax errors from it.
package syntax

import (
	"slices"
	"strings"
)

// Argument is one argument of a command, or a group of them.
type Argument struct {
	Name  string
	Token string // the word that the client writes before it, or alone
	Kind  string // "key", "pattern", "string", "integer", "double", "unix-time", "pure-token", "oneof" or "block"

	Optional, Multiple bool
	Parts              []Argument // of a oneof or a block
}

// Parse reads the Syntax of a core.Spec, which is written as in Redis's
// documentation: words in lower case stand for values, other words for
// themselves; [a] may be left out; <a | b> is one of them; and
// "a [a ...]" is one a or more.
func Parse(text string) []Argument { return newParser(text).sequence() }

type parser struct{ words []string }

func newParser(text string) *parser {
	spaced := strings.NewReplacer("[", " [ ", "]", " ] ", "<", " < ", ">", " > ", "|", " | ").Replace(text)
	return &parser{words: strings.Fields(spaced)}
}

// next looks at the next word, "" at the end.
func (p *parser) next() string {
	if len(p.words) == 0 {
		return ""
	}
	return p.words[0]
}

func (p *parser) take() string {
	w := p.words[0]
	p.words = p.words[1:]
	return w
}

// sequence reads arguments until a bracket closes, an alternative begins, or
// the text ends.
func (p *parser) sequence() []Argument {
	list := []Argument{}
	for {
		switch w := p.next(); w {
		case "", "]", ">", "|":
			return list
		case "...":
			p.take()
			if n := len(list); n > 0 {
				list[n-1].Multiple = true
			}
		case "[":
			p.take()
			list = addOptional(list, p.alternatives())
		case "<":
			p.take()
			list = append(list, p.alternatives())
		default:
			list = append(list, p.word())
		}
	}
}

// alternatives reads "a | b | c" and the bracket that closes it.
func (p *parser) alternatives() Argument {
	var choices []Argument
	for {
		choices = append(choices, block("", p.sequence()))
		if p.next() != "|" {
			break
		}
		p.take()
	}
	if p.next() != "" {
		p.take()
	}
	if len(choices) == 1 {
		return choices[0]
	}
	names := make([]string, len(choices))
	for i, c := range choices {
		names[i] = c.Name
	}
	return Argument{Name: strings.Join(names, "-or-"), Kind: "oneof", Parts: choices}
}

// word reads a value, or a token with the values that belong to it.
func (p *parser) word() Argument {
	w := p.take()
	if isValue(w) {
		return Argument{Name: w, Kind: kindOf(w)}
	}
	var values []Argument
	for isValue(p.next()) {
		v := p.take()
		values = append(values, Argument{Name: v, Kind: kindOf(v)})
	}
	var a Argument
	switch {
	case len(values) > 0:
		a = block(strings.ToLower(w), values)
	case p.next() == "<":
		p.take()
		a = p.alternatives()
	default:
		a = Argument{Name: strings.ToLower(w), Kind: "pure-token"}
	}
	a.Token = w
	return a
}

// block makes one argument of several; of one it makes itself.
func block(name string, parts []Argument) Argument {
	if len(parts) == 1 {
		return parts[0]
	}
	if name == "" && len(parts) > 0 {
		name = parts[0].Name
	}
	return Argument{Name: name, Kind: "block", Parts: parts}
}

// addOptional adds what stood in [ ]. If it only says that what is before it may
// be repeated, that is marked instead.
func addOptional(list []Argument, a Argument) []Argument {
	repeated := []Argument{a}
	if a.Kind == "block" && a.Token == "" {
		repeated = slices.Clone(a.Parts)
	}
	n := len(repeated)
	if last := len(list) - 1; last >= 0 && n > 0 && repeated[n-1].Multiple && list[last].Kind == "block" {
		// In "FIELDS numfields field [field ...]" the end of a block repeats.
		if parts := list[last].Parts; len(parts) > n && sameNames(parts[len(parts)-n:], repeated) {
			list[last].Parts = addOptional(parts, a)
			return list
		}
	}
	if n == 0 || !repeated[n-1].Multiple || len(list) < n || !sameNames(list[len(list)-n:], repeated) {
		a.Optional = true
		return append(list, a)
	}
	before := slices.Clone(list[len(list)-n:])
	b := block("", before)
	b.Multiple = true
	return append(list[:len(list)-n], b)
}

// sameNames compares what is there with its repetition, in which a token is not
// written again ("ID id [id ...]").
func sameNames(before, repeated []Argument) bool {
	return slices.EqualFunc(before, repeated, func(b, r Argument) bool {
		return b.Name == r.Name && (r.Token == "" || r.Token == b.Token)
	})
}

// isValue tells whether a word stands for a value: it begins with a small letter.
func isValue(w string) bool { return w != "" && 'a' <= w[0] && w[0] <= 'z' }

func kindOf(name string) string {
	switch name {
	case "pattern":
		return "pattern"
	case "key", "key1", "key2", "newkey", "source", "destination", "pool", "lock", "list":
		return "key"
	case "count", "integer", "seconds", "milliseconds", "numfields", "numids", "numkeys", "ifdeq-digest", "ifdne-digest":
		return "integer"
	case "float":
		return "double"
	case "unix-time-seconds", "unix-time-milliseconds":
		return "unix-time"
	}
	return "string"
}
