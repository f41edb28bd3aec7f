package syntax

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
	optional bool    // it is inside a bracket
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

// addSequence adds arguments that follow each other. An optional one depends on the required option before it.
func (g *grammar) addSequence(list []Argument, parent *option) {
	var required *option
	for _, a := range list {
		if a.Optional {
			first := len(g.options)
			g.add(a, required)
			for _, o := range g.options[first:] {
				o.optional = true
			}
			continue
		}
		g.add(a, parent)
		if a.Token != "" {
			required = g.find(a.Token)
		}
	}
}

func (g *grammar) add(a Argument, parent *option) {
	switch {
	case a.Token != "":
		hasList := slices.ContainsFunc(a.Parts, func(part Argument) bool { return part.Multiple })
		g.options = append(g.options, &option{name: a.Token, parent: parent, hasValue: a.Kind != "pure-token", hasList: hasList})
	case a.Kind == "oneof":
		g.addAlternatives(a.Parts, parent)
	case a.Kind == "block":
		g.addSequence(a.Parts, parent)
	case len(g.options) == 0:
		g.operands++
	}
}

func (g *grammar) addAlternatives(list []Argument, parent *option) {
	for i, a := range list {
		g.add(a, parent)
		for _, earlier := range list[:i] {
			g.conflicts = append(g.conflicts, Conflict{firstToken(earlier), firstToken(a)})
		}
	}
}

func firstToken(a Argument) string {
	if a.Token == "" && a.Kind == "block" {
		return firstToken(a.Parts[0])
	}
	return a.Token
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
