package acl

import (
	"slices"
	"strings"

	"coordd/commands"
)

// watchesUnreadablePrefix reports whether a command is a CHANGES of a prefix under which the user can
// read no key at all. Other prefixes are allowed, and their events filtered.
func (j *judge) watchesUnreadablePrefix(spec *commands.Spec, args []string) bool {
	if spec.Name != "changes" || !strings.EqualFold(args[1], "PREFIX") {
		return false
	}
	mayMatch := func(p keyPattern) bool {
		literal, open := p.text, false
		if at := strings.IndexAny(literal, `*?[\`); at >= 0 {
			literal, open = literal[:at], true
		}
		return p.access&commands.AccessRead != 0 && (strings.HasPrefix(literal, args[2]) || open && strings.HasPrefix(args[2], literal))
	}
	return !slices.ContainsFunc(j.selectors, func(s *selector) bool {
		return s.runs(spec, args) && (s.allKeys || slices.ContainsFunc(s.keys, mayMatch))
	})
}
