package acl

import (
	"maps"
	"slices"
	"strings"

	"coordd/commands"
)

// selector is one set of permissions: what a user has it has by one of its
// selectors alone, never by two together.
type selector struct {
	allKeys, allChannels bool
	// allCommands says that no command was taken away since +@all; future that
	// +@all is what the rules begin with, so that commands to come are permitted.
	allCommands, future bool

	allowed   map[string]bool     // by the name of the row; future applies to the others
	firstArgs map[string][]string // of rows that are allowed with some first arguments only
	rules     []string            // about commands, behind +@all or -@all
	keys      []keyPattern
	channels  []string
}

// keyPattern is a pattern of keys, and what may be done with them.
type keyPattern struct {
	text   string
	access commands.Access
}

const readAndWrite = commands.AccessRead | commands.AccessWrite

func newSelector(allChannels bool) *selector {
	return &selector{allChannels: allChannels, allowed: map[string]bool{}, firstArgs: map[string][]string{}}
}

func (s *selector) clone() *selector {
	c := *s
	c.allowed, c.firstArgs = maps.Clone(s.allowed), maps.Clone(s.firstArgs)
	c.rules, c.keys, c.channels = slices.Clone(s.rules), slices.Clone(s.keys), slices.Clone(s.channels)
	return &c
}

// unrestricted tells whether it permits everything.
func (s *selector) unrestricted() bool { return s.allCommands && s.allKeys && s.allChannels }

// everything is +@all, or -@all.
func (s *selector) everything(allow bool) {
	s.allCommands, s.future, s.rules = allow, allow, nil
	clear(s.allowed)
	clear(s.firstArgs)
}

// permit allows some rows, or takes them away.
func (s *selector) permit(rows []string, allow bool) {
	for _, name := range rows {
		delete(s.firstArgs, name)
		s.allowed[name], s.allCommands = allow, s.allCommands && allow
	}
}

func (s *selector) allows(row string) bool {
	allowed, named := s.allowed[row]
	return allowed || !named && s.future
}

// note keeps a rule about commands in the text of the rules, in place of earlier
// ones about the same, or about parts of it.
func (s *selector) note(name string, allow bool) {
	sign := "-"
	if allow {
		sign = "+"
	}
	s.rules = slices.DeleteFunc(s.rules, func(rule string) bool {
		return rule[1:] == name || strings.HasPrefix(rule[1:], name+"|")
	})
	s.rules = append(s.rules, sign+name)
}

// commandRules is the text of what it says of commands.
func (s *selector) commandRules() string {
	base := "-@all"
	if s.future {
		base = "+@all"
	}
	return strings.Join(append([]string{base}, s.rules...), " ")
}

// keyRules is the text of the key patterns.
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
	case p.access == commands.AccessRead:
		return "%R~" + p.text
	case p.access == commands.AccessWrite:
		return "%W~" + p.text
	case p.text == "*": // ~* is another word for allkeys, behind which there can be no further patterns
		return "%RW~*"
	}
	return "~" + p.text
}

// channelRules is the text of the channel patterns.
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

// String is all rules, so that they make the same selector again.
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
