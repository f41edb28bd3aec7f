// Package caching is the connection's side of client-side caching.
//
// A key must be registered with the Tracker before it is read, or an invalidation could be
// missed. Registering it too early would invalidate it for writes that the read will see. So Reads
// collects keys when commands are admitted, and announces them just before they are executed.
package caching

import (
	"slices"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/txn"
)

// Tracker notifies clients when keys change that they may have cached.
type Tracker interface {
	// Reading reports that a client's command, identified by its number, is about to read keys.
	// cached says that the client wants invalidations for them.
	Reading(c *core.Client, number uint64, keys []string, cached bool)
	// Sent reports that all values announced by Reading have been sent.
	Sent(c *core.Client)
	// Unsent reports that none of them will be sent.
	Unsent(c *core.Client)
	// Scripting is Reading for a command with scripts.
	Scripting(c *core.Client, number uint64, cached bool)
	// ScriptRead takes the keys of a script that has run outside the log.
	ScriptRead(commands.ScriptReads)
	// AwaitMoves waits for the invalidations from the previous owner of a slot that has moved.
	AwaitMoves()
}

// Reads holds the reads of one connection that are not announced yet.
type Reads struct {
	Tracker Tracker
	Client  *core.Client
	State   *core.ClientState

	pending []read
}

type read struct {
	number uint64   // of the command
	keys   []string // nil: those that its scripts will read
	cached bool
}

// Active reports whether the client tracks keys.
func (r *Reads) Active() bool { return r.State.Tracking.On }

// Add collects the keys of a command that is about to run. For EXEC, queue is its transaction.
func (r *Reads) Add(number uint64, spec *core.Spec, args []string, queue []txn.Command) {
	if spec.Is(trait.Exec) {
		r.AddQueue(number, queue)
	}
	if r.add(number, spec, args); !spec.Is(trait.KeepsCaching) {
		r.EndCaching()
	}
}

// AddQueue collects the keys of queued commands. A CLIENT CACHING applies to all that follow it.
func (r *Reads) AddQueue(number uint64, queue []txn.Command) {
	t := &r.State.Tracking
	for _, q := range queue {
		if q.Spec.Is(trait.SetsCaching) && strings.EqualFold(q.Args[2], "yes") == t.OptIn {
			t.Caching = true
		}
		r.add(number, q.Spec, q.Args)
	}
}

func (r *Reads) add(number uint64, spec *core.Spec, args []string) {
	if spec.Data == nil || spec.Flags&(core.PubSub|core.NotKeys) != 0 || spec.Flags&core.Read == 0 && !spec.Is(trait.Script) {
		return
	}
	t := r.State.Tracking
	next := read{number: number, cached: !t.BCast && !(t.OptIn && !t.Caching) && !(t.OptOut && t.Caching)}
	if !spec.Is(trait.Script) {
		for i := range spec.Keys.In(args) {
			next.keys = append(next.keys, args[i])
		}
		if next.keys == nil {
			return
		}
	}
	r.pending = append(r.pending, next)
}

// EndCaching ends the effect of CLIENT CACHING, which lasts for one command or transaction.
func (r *Reads) EndCaching() {
	if r.State.Tracking.Caching {
		r.Client.Change(func(state *core.ClientState) { state.Tracking.Caching = false })
		r.State.Tracking.Caching = false
	}
}

// Announce passes the collected reads to the tracker. If there are none, it is safe for
// concurrent use.
func (r *Reads) Announce() {
	if len(r.pending) > 0 {
		r.announce(r.pending)
		clear(r.pending)
		r.pending = r.pending[:0]
	}
}

func (r *Reads) announce(reads []read) {
	for _, next := range reads {
		if next.keys == nil {
			r.Tracker.Scripting(r.Client, next.number, next.cached)
		} else {
			r.Tracker.Reading(r.Client, next.number, next.keys, next.cached)
		}
	}
}

// AnnounceBlocking is Announce for a blocking command. again must be called before each further
// read, because an invalidation during the wait ends the registration.
func (r *Reads) AnnounceBlocking() (again func()) {
	reads := slices.Clone(r.pending)
	r.Announce()
	return func() {
		if len(reads) > 0 {
			r.Tracker.Unsent(r.Client)
			r.announce(reads)
		}
	}
}

// AwaitMoves waits for the invalidations from the previous owner of a slot that has moved.
func (r *Reads) AwaitMoves() {
	if r.Active() {
		r.Tracker.AwaitMoves()
	}
}

// Sent reports that the connection has all replies so far.
func (r *Reads) Sent() {
	if r.Active() {
		r.Tracker.Sent(r.Client)
	}
}
