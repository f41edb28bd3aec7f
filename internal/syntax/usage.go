package syntax

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"coordd/internal/resputil"
	"coordd/resp"
)

// maxShown limits the bytes of an argument that an error repeats.
const maxShown = 128

// Usage explains the syntax errors of one of coordd's own commands. The command's parser has
// refused the arguments before.
//
// Apply returns these replies, and scripts can store them. So changing them needs a feature version.
type Usage struct {
	Syntax       string
	OptionsSince map[string]int

	name    string
	grammar grammar

	since int    // the feature version of the newest options, or 0
	older *Usage // without those
}

// NewUsage takes the name, syntax and later options of a core.Spec. conflicts are options that exclude each
// other, although the syntax does not show them as alternatives.
func NewUsage(name, line string, optionsSince map[string]int, conflicts ...Conflict) *Usage {
	u := &Usage{Syntax: line, OptionsSince: optionsSince, name: name, grammar: grammar{conflicts: slices.Clone(conflicts)}}
	u.grammar.addSequence(Parse(line), nil)
	if len(optionsSince) == 0 {
		return u
	}
	u.since = slices.Max(slices.Collect(maps.Values(optionsSince)))
	var newest []string
	others := map[string]int{}
	for option, version := range optionsSince {
		if version == u.since {
			newest = append(newest, option)
		} else {
			others[option] = version
		}
	}
	u.older = NewUsage(name, Without(line, newest), others, conflicts...)
	return u
}

// At returns the usage without the options that a feature version lacks. Apply must explain errors with that.
func (u *Usage) At(version int) *Usage {
	for version < u.since {
		u = u.older
	}
	return u
}

// AreLaterOptions reports whether args are only options of OptionsSince with their values, in a valid combination.
// A later alternative to a required option does not count, because it adds no arguments.
func (u *Usage) AreLaterOptions(args []string) bool {
	var given []*option
	for len(args) > 0 {
		o, rest := u.grammar.find(args[0]), args[1:]
		isLater := o != nil && o.optional && u.OptionsSince[o.name] != 0
		if !isLater || o.hasValue && len(rest) == 0 {
			return false
		}
		given, args = append(given, o), rest[o.length(rest):]
	}
	bad, _ := u.grammar.badCombination(given)
	return bad == nil
}

// Conflict is a pair of options.
type Conflict [2]string

// Error returns an error reply that ends with the command's syntax.
func (u *Usage) Error(text string) resp.Reply {
	name := strings.ToUpper(strings.ReplaceAll(u.name, "|", " "))
	return resp.Error(text + "; usage: " + name + " " + u.Syntax)
}

// SyntaxError returns the reply to a call whose options are invalid. args begins with the command's name.
func (u *Usage) SyntaxError(args []string) resp.Reply {
	first := 1 + strings.Count(u.name, "|") + u.grammar.operands
	arg, cause := u.grammar.firstMistake(args[min(first, len(args)):])
	shown := resputil.OneLine(arg[:min(len(arg), maxShown)])
	return u.Error("ERR syntax error at '" + shown + "': " + cause)
}

// firstMistake takes the arguments after the operands. Combinations come last, because some parsers
// accept more of them than their syntax shows.
func (g *grammar) firstMistake(args []string) (arg, cause string) {
	var given []*option
	for len(args) > 0 {
		arg, args = args[0], args[1:]
		o := g.find(arg)
		switch {
		case o == nil:
			return arg, notAnOption(arg)
		case o.hasValue && len(args) == 0:
			return arg, o.name + " needs a value"
		case o.name == "COUNT" && count(args[0]) == 0:
			return arg, "COUNT must be a positive integer"
		}
		given = append(given, o)
		args = args[o.length(args):]
	}
	if o, cause := g.badCombination(given); o != nil {
		return o.name, cause
	}
	return arg, "the option is out of order, or not allowed here"
}

func notAnOption(arg string) string {
	if _, err := strconv.ParseInt(arg, 10, 64); err == nil {
		return "unexpected number without an option before it"
	}
	return "unknown option"
}

// badCombination returns nil if each option may follow the earlier ones.
func (g *grammar) badCombination(given []*option) (_ *option, cause string) {
	for i, o := range given {
		for _, earlier := range given[:i] {
			if earlier == o {
				return o, o.name + " is given twice"
			}
			if g.conflict(earlier.name, o.name) {
				return o, o.name + " cannot be combined with " + earlier.name
			}
		}
	}
	for i, o := range given {
		if o.parent != nil && !slices.Contains(given[:i], o.parent) {
			return o, o.name + " is valid only after " + o.parent.name
		}
	}
	return nil, ""
}

// count returns 0 for anything but a positive integer.
func count(arg string) int {
	n, _ := strconv.Atoi(arg)
	return max(n, 0)
}
