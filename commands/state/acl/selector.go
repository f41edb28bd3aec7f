package acl

import (
	"maps"
	"slices"
	"strings"

	"coordd/commands/core"
)

// selector is one set of permissions. A command needs a single selector that allows all of it; two
// are never combined.
type selector struct {
	allKeys, allChannels bool
	allCommands          bool // no command was denied since +@all
	allowByDefault       bool // the rules begin with +@all, which includes the commands of later releases

	allowed   map[string]bool     // by the name of the row; allowByDefault applies to the others
	firstArgs map[string][]string // of rows that are allowed with some first arguments only
	rules     []string            // about commands, after +@all or -@all
	keys      []keyPattern
	channels  []string
}

// keyPattern is a pattern of keys, and the access that it grants.
type keyPattern struct {
	text   string
	access core.Access
}

const readAndWrite = core.AccessRead | core.AccessWrite

func (p keyPattern) isReadable() bool { return p.access&core.AccessRead != 0 }

// mayMatchUnder reports whether a key with this prefix may match, going by the pattern's literal start.
func (p keyPattern) mayMatchUnder(prefix string) bool {
	wildcard := strings.IndexAny(p.text, `*?[\`)
	if wildcard < 0 {
		return strings.HasPrefix(p.text, prefix)
	}
	literal := p.text[:wildcard]
	return strings.HasPrefix(literal, prefix) || strings.HasPrefix(prefix, literal)
}

func newSelector(allChannels bool) *selector {
	return &selector{allChannels: allChannels, allowed: map[string]bool{}, firstArgs: map[string][]string{}}
}

func (s *selector) clone() *selector {
	c := *s
	c.allowed = maps.Clone(s.allowed)
	c.firstArgs = maps.Clone(s.firstArgs)
	c.rules = slices.Clone(s.rules)
	c.keys = slices.Clone(s.keys)
	c.channels = slices.Clone(s.channels)
	return &c
}

func (s *selector) isUnrestricted() bool { return s.allCommands && s.allKeys && s.allChannels }

// setAllCommands applies +@all or -@all.
func (s *selector) setAllCommands(allow bool) {
	s.allCommands, s.allowByDefault = allow, allow
	s.rules = nil
	clear(s.allowed)
	clear(s.firstArgs)
}

// setRows allows or denies rows.
func (s *selector) setRows(rows []string, allow bool) {
	for _, name := range rows {
		delete(s.firstArgs, name)
		s.allowed[name] = allow
		s.allCommands = s.allCommands && allow
	}
}

func (s *selector) allowsRow(row string) bool {
	allowed, named := s.allowed[row]
	return allowed || !named && s.allowByDefault
}

func (s *selector) allowsFirstArg(row, arg string) bool {
	return slices.ContainsFunc(s.firstArgs[row], func(allowed string) bool { return strings.EqualFold(allowed, arg) })
}

// recordRule adds a rule about commands to the selector's text. It replaces earlier rules about the
// same name or its subcommands.
func (s *selector) recordRule(name string, allow bool) {
	sign := "-"
	if allow {
		sign = "+"
	}
	s.rules = slices.DeleteFunc(s.rules, func(rule string) bool {
		return rule[1:] == name || strings.HasPrefix(rule[1:], name+"|")
	})
	s.rules = append(s.rules, sign+name)
}

// commandRules returns the rules about commands.
func (s *selector) commandRules() string {
	base := "-@all"
	if s.allowByDefault {
		base = "+@all"
	}
	return strings.Join(append([]string{base}, s.rules...), " ")
}

// keyRules returns the key patterns.
func (s *selector) keyRules() string {
	if s.allKeys {
		return "~*"
	}
	var rules []string
	for _, p := range s.keys {
		rules = append(rules, p.rule())
	}
	return strings.Join(rules, " ")
}

func (p keyPattern) rule() string {
	switch {
	case p.access == core.AccessRead:
		return "%R~" + p.text
	case p.access == core.AccessWrite:
		return "%W~" + p.text
	case p.text == "*": // ~* means allkeys, which no pattern may follow
		return "%RW~*"
	}
	return "~" + p.text
}

// channelRules returns the channel patterns.
func (s *selector) channelRules() string {
	if s.allChannels {
		return "&*"
	}
	var rules []string
	for _, c := range s.channels {
		rules = append(rules, "&"+c)
	}
	return strings.Join(rules, " ")
}

// String returns rules that build the same selector.
func (s *selector) String() string {
	var parts []string
	if keys := s.keyRules(); keys != "" {
		parts = append(parts, keys)
	}
	if !s.allChannels {
		parts = append(parts, "resetchannels")
	}
	if channels := s.channelRules(); channels != "" {
		parts = append(parts, channels)
	}
	return strings.Join(append(parts, s.commandRules()), " ")
}
