package acl

import (
	"slices"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/glob"
)

// Authorizer implements core.Judge for a user with restrictions. It is immutable.
type Authorizer struct {
	table       *commands.Table
	name, rules string
	selectors   []*selector
}

var _ core.Judge = (*Authorizer)(nil)

// DenyAll returns an Authorizer that allows nothing.
func DenyAll(user string) *Authorizer { return &Authorizer{name: user} }

// Name implements core.Judge.
func (a *Authorizer) Name() string { return a.name }

// Rules implements core.Judge.
func (a *Authorizer) Rules() string { return a.rules }

// Judge implements core.Judge. It also authorizes the command inside FENCE or LEASE DO.
func (a *Authorizer) Judge(spec *core.Spec, args []string) (why core.Denial, ok bool) {
	if why, ok = a.authorize(spec, args); !ok {
		return why, false
	}
	if inner := commands.Inner(spec, args); inner != nil {
		if spec := a.table.ResolveFenced(spec, inner); spec != nil { // otherwise FENCE reports the error
			return a.Judge(spec, inner)
		}
	}
	return core.Denial{}, true
}

// authorize checks one command, without any that it wraps. One selector must allow all of it. As in
// Redis, a denial has the reason of the selector that got furthest.
func (a *Authorizer) authorize(spec *core.Spec, args []string) (why core.Denial, ok bool) {
	why = core.Denial{Reason: core.DeniedCommand, Command: spec.Name, Object: spec.Name}
	furthest := 0
	var uses []core.KeyUse
	if slices.ContainsFunc(a.selectors, func(s *selector) bool { return !s.allKeys }) {
		uses = spec.KeyUses(args)
	}
	for _, s := range a.selectors {
		reason, object, at := s.check(spec, args, uses)
		if reason == 0 {
			return a.authorizeUnnamedKeys(spec, args)
		}
		if reason > why.Reason || reason == why.Reason && at > furthest {
			why.Reason, why.Object = reason, object
			furthest = at
		}
	}
	if why.Reason == core.DeniedCommand {
		why.Object = spec.Name
	}
	return why, false
}

// authorizeUnnamedKeys checks the commands that read keys which they do not name. Exports, and BY and GET of
// SORT, require read access to all keys.
func (a *Authorizer) authorizeUnnamedKeys(spec *core.Spec, args []string) (why core.Denial, ok bool) {
	if spec.Flags&core.Exports != 0 && !a.readsAllKeys(spec, args) {
		return core.Denial{Reason: core.DeniedKey, Command: spec.Name, Object: "*"}, false
	}
	if a.watchesUnreadablePrefix(spec, args) {
		return core.Denial{Reason: core.DeniedKey, Command: spec.Name, Object: args[2]}, false
	}
	isSort := spec.Name == "sort" || spec.Name == "sort_ro"
	if !isSort || a.readsAllKeys(spec, args) {
		return core.Denial{}, true
	}
	for i := 2; i+1 < len(args); i++ {
		switch strings.ToLower(args[i]) {
		case "by":
			if strings.Contains(args[i+1], "*") {
				return core.Denial{Reason: core.DeniedBy, Command: spec.Name, Object: args[i+1]}, false
			}
			i++
		case "get":
			return core.Denial{Reason: core.DeniedGet, Command: spec.Name, Object: args[i+1]}, false
		case "store":
			i++
		case "limit":
			i += 2
		}
	}
	return core.Denial{}, true
}

// readsAllKeys reports whether a selector that allows the command may read every key.
func (a *Authorizer) readsAllKeys(spec *core.Spec, args []string) bool {
	uses := spec.KeyUses(args)
	readsAll := func(p keyPattern) bool { return p.text == "*" && p.isReadable() }
	return slices.ContainsFunc(a.selectors, func(s *selector) bool {
		reason, _, _ := s.check(spec, args, uses)
		return reason == 0 && (s.allKeys || slices.ContainsFunc(s.keys, readsAll))
	})
}

// watchesUnreadablePrefix reports whether a command is a CHANGES of a prefix under which the user can
// read no key at all. Other prefixes are allowed, and their events filtered.
func (a *Authorizer) watchesUnreadablePrefix(spec *core.Spec, args []string) bool {
	if spec.Name != "changes" || !strings.EqualFold(args[1], "PREFIX") {
		return false
	}
	mayRead := func(p keyPattern) bool { return p.isReadable() && p.mayMatchUnder(args[2]) }
	return !slices.ContainsFunc(a.selectors, func(s *selector) bool {
		return s.allowsCommand(spec, args) && (s.allKeys || slices.ContainsFunc(s.keys, mayRead))
	})
}

// AllowsSubscriptions reports whether the user may subscribe to all of these channels and patterns.
func (a *Authorizer) AllowsSubscriptions(channels, patterns []string) bool {
	allowsAll := func(names []string, arePatterns bool) bool {
		for _, name := range names {
			if !slices.ContainsFunc(a.selectors, func(s *selector) bool { return s.allowsChannel(name, arePatterns) }) {
				return false
			}
		}
		return true
	}
	return allowsAll(channels, false) && allowsAll(patterns, true)
}

// check returns why the selector denies a command, for which key or channel, and at which argument.
// The reason is 0 if it allows the command.
func (s *selector) check(spec *core.Spec, args []string, uses []core.KeyUse) (reason core.DenialReason, object string, at int) {
	if !s.allowsCommand(spec, args) {
		return core.DeniedCommand, args[0], 0
	}
	if !s.allKeys {
		for _, use := range uses {
			if !s.allowsKey(use.Key, use.Access) {
				return core.DeniedKey, use.Key, use.At
			}
		}
	}
	if !s.allChannels {
		from, to, arePatterns := channelsOf(spec, args)
		for at := from; at < to; at++ {
			if !s.allowsChannel(args[at], arePatterns) {
				return core.DeniedChannel, args[at], at
			}
		}
	}
	return 0, "", 0
}

// allowsCommand ignores the command's keys and channels.
func (s *selector) allowsCommand(spec *core.Spec, args []string) bool {
	if s.allCommands || spec.Flags&core.NoAuth != 0 || s.allowsRow(spec.Name) {
		return true
	}
	return len(args) > 1 && s.allowsFirstArg(spec.Name, args[1])
}

func (s *selector) allowsKey(key string, access core.Access) bool {
	return slices.ContainsFunc(s.keys, func(p keyPattern) bool {
		return p.access&access == access && glob.Match(p.text, key)
	})
}

// allowsChannel checks a channel or a pattern. A pattern must equal one of the selector's.
func (s *selector) allowsChannel(name string, isPattern bool) bool {
	switch {
	case s.allChannels:
		return true
	case isPattern:
		return slices.Contains(s.channels, name)
	}
	return slices.ContainsFunc(s.channels, func(pattern string) bool { return glob.Match(pattern, name) })
}

// channelsOf returns the channels that a command publishes or subscribes to, as args[from:to].
func channelsOf(spec *core.Spec, args []string) (from, to int, arePatterns bool) {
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
