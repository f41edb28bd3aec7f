// Package txn holds a connection's MULTI and WATCH state, and turns it into one log command.
//
// That command has the queued data commands and the versions of the watched keys. Versions are
// replicated, so they mean the same on every node and under every leader. Local commands in the
// queue are left to the session, which runs them while it builds the reply.
package txn

import (
	"slices"
	"strconv"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/routing"
	"coordd/resp"
)

// Command is a command that waits for EXEC.
type Command struct {
	Spec   *core.Spec
	Args   []string
	Judge  core.Judge  // that authorized it
	Denied string      // its error, if it is no longer allowed
	Logged bool        // a local command that also has a call in the log
	Early  *resp.Reply // of a local command that has run before the data commands
}

// Transaction is what EXEC runs.
type Transaction struct {
	Queue   []Command
	Watched []commands.Watched
}

// Mixed reports whether some replies do not come from the group.
func (t *Transaction) Mixed() bool {
	return slices.ContainsFunc(t.Queue, func(q Command) bool { return q.Spec.Data == nil || q.Denied != "" })
}

// Group finds the group of all keys that are watched or queued. They must be in group, unless
// that is routing.NoGroup.
func (t *Transaction) Group(r *routing.Router, group int) (_ int, one bool) {
	if r.Sole {
		return r.First, true
	}
	for _, w := range t.Watched {
		g := r.GroupOfKey(w.Key)
		if group != routing.NoGroup && g != group {
			return 0, false
		}
		group = g
	}
	for _, q := range t.Queue {
		if group, one = r.GroupOfKeys(group, q.Spec, q.Args); !one || routing.SpansGroups(q.Spec) {
			return 0, false
		}
	}
	if group == routing.NoGroup {
		group = r.Available(r.Active)
	}
	return group, true
}

// Name returns that of the log command, which depends on whether the transaction writes.
func (t *Transaction) Name() string {
	if slices.ContainsFunc(t.Queue, func(q Command) bool { return q.Denied == "" && q.Spec.Data != nil && q.Spec.Flags&core.Write != 0 }) {
		return commands.ExecName
	}
	return commands.ViewName
}

// Encode returns the transaction as one command, in which each call has the database that is
// selected at its turn. callOf returns the call for a data command, and the optional one that starts
// a subscription at its position. If the transaction also unsubscribes, both happen after it.
func (t *Transaction) Encode(db int, callOf func(q *Command, readOnly bool) []string) []string {
	work, readOnly := commands.Transaction{Watched: t.Watched}, t.Name() == commands.ViewName
	unsubscribes := slices.ContainsFunc(t.Queue, func(q Command) bool { return q.Spec.Is(trait.Unsubscribes) })
	for i := range t.Queue {
		switch q := &t.Queue[i]; {
		case q.Denied != "":
		case q.Spec.Data != nil:
			work.Calls = append(work.Calls, commands.Call{DB: db, Args: callOf(q, readOnly)})
		case q.Spec.Is(trait.SelectsDB):
			if n, err := strconv.Atoi(q.Args[1]); err == nil && n >= 0 && n < commands.Databases {
				db = n
			}
		case q.Spec.Is(trait.Subscribes) && !readOnly && !unsubscribes:
			args := callOf(q, readOnly)
			if q.Logged = args != nil; q.Logged {
				work.Calls = append(work.Calls, commands.Call{Args: args})
			}
		}
	}
	return work.Encode(readOnly)
}

// Merge returns one reply for each queued command. data has the group's replies, and local runs
// a local command.
func (t *Transaction) Merge(data []resp.Reply, local func(q *Command) resp.Reply) []resp.Reply {
	all := make([]resp.Reply, len(t.Queue))
	for i := range t.Queue {
		switch q := &t.Queue[i]; {
		case q.Denied != "":
			all[i] = resp.Error(q.Denied)
		case q.Spec.Data != nil:
			all[i], data = data[0], data[1:]
		case q.Spec.Conn != nil:
			if all[i] = local(q); q.Logged {
				data = data[1:]
			}
		default: // UNWATCH, which EXEC implies
			all[i] = resp.OK
		}
	}
	return all
}
