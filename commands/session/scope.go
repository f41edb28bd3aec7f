package session

import (
	"cmp"
	"strings"

	"coordd/commands"
	"coordd/resp"
)

func (h *Handler) scopeOf(c *resp.Conn) commands.Scope {
	if h.cfg.Scope == nil {
		return nil
	}
	return h.cfg.Scope(c.LocalAddr(), c.Encrypted())
}

// keylessScope returns the scope of commands without keys. An import has none: loading a
// library at one master after another would miss a group whose leader changes meanwhile.
func (s *Session) keylessScope() commands.Scope {
	if s.state.Name == commands.ImportClientName {
		return nil
	}
	return s.client.Scope()
}

// scopedGroups returns the groups that a keyspace-wide command of this connection covers.
func (s *Session) scopedGroups(spec *commands.Spec) commands.GroupSet {
	scope := s.keylessScope()
	// A script must be there whichever node leads next, and clients send SWAPDB only once.
	if scope == nil || s.layout.sole || spec.Name == "script|load" || spec.Name == "swapdb" {
		return commands.AllGroups
	}
	if !s.state.ReadOnly {
		scope.AwaitLeaders()
	}
	return s.activeIn(scope)
}

// activeIn returns the groups of a scope that own slots. A node that is the master of no
// slot answers for all.
func (s *Session) activeIn(scope commands.Scope) commands.GroupSet {
	return cmp.Or(scope.Groups()&s.layout.active, s.layout.active)
}

// redirectTarget returns the address for a MOVED reply, or "".
//
// Even with redirects off, a scoped connection is redirected after a leader change: most
// clients reload the topology only then, and until they do they skip the new master's keys
// in a SCAN. go-redis reloads before every fan-out, and cannot follow MOVED when its
// retries are off.
func (s *Session) redirectTarget(slot uint16, group int) string {
	if s.layout.Epoch > 0 && len(s.tx.queue)+len(s.tx.watched) > 0 {
		return "" // a move must not abort a transaction that has begun here
	}
	if s.cfg.Redirect != nil {
		return s.cfg.Redirect(slot, s.client.TLS())
	}
	if scope := s.client.Scope(); scope.Moved(group) && !strings.HasPrefix(s.state.LibName, "go-redis") {
		return scope.Leader(group)
	}
	return ""
}

// localPubSub is a PUBSUB subcommand that counts only this node's subscribers.
type localPubSub struct {
	spec *commands.Spec
	args []string
}

func (l *localPubSub) gather(s *Session, _ *run) resp.Reply { return s.cfg.LocalPubSub(l.spec, l.args) }

// noteCachedGroups makes sure that broadcast invalidations cover the keys of a command.
func (s *Session) noteCachedGroups(spec *commands.Spec, args []string) {
	if s.state.Tracking.BCast {
		for i := range spec.Keys.In(args) {
			s.client.UseGroup(s.owner(args[i]))
		}
	}
}
