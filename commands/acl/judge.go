package acl

import (
	"slices"
	"strings"

	"coordd/commands"
)

// judge implements commands.Judge for a user with restrictions.
type judge struct {
	*vocabulary
	name, rules string
	selectors   []*selector
	removed     bool // the user was deleted or the login revoked, and the connection is closing
}

var _ commands.Judge = (*judge)(nil)

// Name implements commands.Judge.
func (j *judge) Name() string { return j.name }

// Rules implements commands.Judge.
func (j *judge) Rules() string { return j.rules }

// Judge implements commands.Judge. The command inside FENCE or LEASE DO is judged
// as well.
func (j *judge) Judge(spec *commands.Spec, args []string) (why commands.Denial, ok bool) {
	if why, ok = j.one(spec, args); !ok {
		return why, false
	}
	if inner := commands.Inner(spec, args); inner != nil {
		if spec := j.table.ResolveFenced(spec, inner); spec != nil { // else FENCE says what is wrong
			return j.Judge(spec, inner)
		}
	}
	return commands.Denial{}, true
}

// one judges a command by itself. It is permitted if a selector permits all of it;
// else the reason is that of the selector which came furthest, as in Redis.
func (j *judge) one(spec *commands.Spec, args []string) (why commands.Denial, ok bool) {
	why = commands.Denial{Reason: commands.DeniedCommand, Command: spec.Name, Object: spec.Name}
	last := 0
	var uses []commands.KeyUse
	if slices.ContainsFunc(j.selectors, func(s *selector) bool { return !s.allKeys }) {
		uses = spec.KeyUses(args)
	}
	for _, s := range j.selectors {
		reason, object, at := s.check(spec, args, uses)
		if reason == 0 {
			return j.patterns(spec, args)
		}
		if reason > why.Reason || reason == why.Reason && at > last {
			why.Reason, why.Object, last = reason, object, at
		}
	}
	if why.Reason == commands.DeniedCommand {
		why.Object = spec.Name
	}
	return why, false
}

// check returns why the selector does not permit a command, for which key or
// channel, and at which argument.
func (s *selector) check(spec *commands.Spec, args []string, uses []commands.KeyUse) (reason commands.DenialReason, object string, at int) {
	if !s.runs(spec, args) {
		return commands.DeniedCommand, args[0], 0
	}
	if !s.allKeys {
		for _, use := range uses {
			if !s.touches(use.Key, use.Access) {
				return commands.DeniedKey, use.Key, use.At
			}
		}
	}
	if from, to, literal := channelsOf(spec, args); !s.allChannels {
		for at := from; at < to; at++ {
			if !s.hears(args[at], literal) {
				return commands.DeniedChannel, args[at], at
			}
		}
	}
	return 0, "", 0
}

// runs tells whether a command is allowed, whatever its keys.
func (s *selector) runs(spec *commands.Spec, args []string) bool {
	if s.allCommands || spec.Flags&commands.NoAuth != 0 || s.allows(spec.Name) {
		return true
	}
	firsts := s.firstArgs[spec.Name]
	return len(args) > 1 && slices.ContainsFunc(firsts, func(arg string) bool { return strings.EqualFold(arg, args[1]) })
}

// touches tells whether a key may be used so.
func (s *selector) touches(key string, access commands.Access) bool {
	return slices.ContainsFunc(s.keys, func(p keyPattern) bool {
		return p.access&access == access && commands.Match(p.text, key)
	})
}

// hears tells whether a channel may be used, or a pattern of channels, which has
// to be one of the user's own.
func (s *selector) hears(channel string, literal bool) bool {
	if s.allChannels {
		return true
	}
	return slices.ContainsFunc(s.channels, func(pattern string) bool {
		if literal {
			return pattern == channel
		}
		return commands.Match(pattern, channel)
	})
}

// channelsOf are the positions of the channels that a command sends to or asks
// for: from .. to-1. literal says that they are patterns.
func channelsOf(spec *commands.Spec, args []string) (from, to int, literal bool) {
	switch spec.Name {
	case "publish", "spublish":
		return 1, 2, false
	case "subscribe", "ssubscribe":
		return 1, len(args), false
	case "psubscribe":
		return 1, len(args), true
	}
	return 0, 0, false
}

// patterns requires read access to all keys for exports and for BY and GET of SORT, which
// read keys that the command does not name.
func (j *judge) patterns(spec *commands.Spec, args []string) (why commands.Denial, ok bool) {
	if spec.Flags&commands.Exports != 0 && !j.readsAll(spec, args) {
		return commands.Denial{Reason: commands.DeniedKey, Command: spec.Name, Object: "*"}, false
	}
	if j.watchesUnreadablePrefix(spec, args) {
		return commands.Denial{Reason: commands.DeniedKey, Command: spec.Name, Object: args[2]}, false
	}
	if spec.Name != "sort" && spec.Name != "sort_ro" || j.readsAll(spec, args) {
		return commands.Denial{}, true
	}
	for i := 2; i+1 < len(args); i++ {
		switch strings.ToLower(args[i]) {
		case "by":
			if strings.Contains(args[i+1], "*") {
				return commands.Denial{Reason: commands.DeniedBy, Command: spec.Name, Object: args[i+1]}, false
			}
			i++
		case "get":
			return commands.Denial{Reason: commands.DeniedGet, Command: spec.Name, Object: args[i+1]}, false
		case "store":
			i++
		case "limit":
			i += 2
		}
	}
	return commands.Denial{}, true
}

// readsAll tells whether a selector that permits the command reads every key.
func (j *judge) readsAll(spec *commands.Spec, args []string) bool {
	uses := spec.KeyUses(args)
	return slices.ContainsFunc(j.selectors, func(s *selector) bool {
		all := s.allKeys || slices.ContainsFunc(s.keys, func(p keyPattern) bool { return p.text == "*" && p.access&commands.AccessRead != 0 })
		reason, _, _ := s.check(spec, args, uses)
		return all && reason == 0
	})
}

// hearsAll tells whether all of these may still be listened to.
func (j *judge) hearsAll(channels, patterns []string) bool {
	may := func(name string, literal bool) bool {
		return slices.ContainsFunc(j.selectors, func(s *selector) bool { return s.hears(name, literal) })
	}
	return !slices.ContainsFunc(channels, func(name string) bool { return !may(name, false) }) &&
		!slices.ContainsFunc(patterns, func(name string) bool { return !may(name, true) })
}
