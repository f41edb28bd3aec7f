// Package shard is how the command layer reaches the data groups, whether or not this node
// holds a replica of them. Groups are indexed from 0, one below their Raft group ID.
package shard

import (
	"context"
	"math/rand/v2"

	"coordd/commands"
	"coordd/internal/submit"
	"coordd/resp"
	"coordd/ring"
)

// Group is one data group. It stays valid while replicas move, and is safe for concurrent use.
type Group interface {
	submit.Log
	// Propose applies cmds exactly once and in order, and returns their replies in resp.Wire form.
	// It keeps cmds. After any error but session.Node.Unavailable the outcome is unknown.
	Propose(ctx context.Context, cmds [][]byte) (replies [][]byte, err error)
	// Hold is Submit for commands that may turn out to change nothing; see submit.Holder.
	Hold(ctx context.Context, cmds [][]byte, options submit.Options) *submit.Held
	// ReadIndex returns the leader's log time once this node has received the effects of
	// every write acknowledged before the call. Deadlines up to that time need not have taken
	// effect; see commands.Views.Confirmed.
	ReadIndex(ctx context.Context) (nowMillis int64, err error)
	// Read is ReadIndex at the configured read consistency.
	Read(ctx context.Context) (nowMillis int64, err error)
	// Now estimates the group's log time.
	Now() int64
	// Engine returns the local replica, or nil. It is never behind the effects that this
	// node has received, so call it after Read or ReadIndex, and do not keep it.
	Engine() *commands.Engine
	// Loaded reports whether Engine may answer without a leader. After a restart it is empty
	// or partial until it has caught up.
	Loaded() bool
	// View runs read-only commands (core.EncodeCommand) linearizably on some replica.
	// It also finds internal commands. The effects of writes that it saw may arrive later.
	View(ctx context.Context, cmds [][]byte) ([]resp.Reply, error)
	// WantTouched makes the group's effects include Touched until release is called, from
	// the next ReadIndex on. A node without a replica otherwise receives only Emitted.
	WantTouched() (release func())
}

// Read is Group.View at the configured read consistency.
func Read(ctx context.Context, g Group, cmds [][]byte) ([]resp.Reply, error) {
	if g.Engine() == nil {
		return g.View(ctx, cmds)
	}
	now, err := g.Read(ctx)
	if err != nil {
		return nil, err
	}
	if e := g.Engine(); e != nil {
		if replies, err := e.ViewConfirmed(ctx, now, rand.Uint64(), cmds); err == nil {
			return replies, nil
		}
	}
	return g.View(ctx, cmds) // the replica may have moved
}

// Map is an immutable slot map.
type Map struct {
	Epoch uint64 // 0 until the first slot moves
	Ring  ring.Ring
	// Groups counts all groups that exist, including those without slots. It never shrinks.
	Groups int
	// Replaced is closed when Cluster.Map has a newer value.
	Replaced <-chan struct{}
}

// Owner returns the index of the group that owns a slot.
func (m *Map) Owner(slot uint16) int { return m.Ring.Owner(slot) - 1 }

// Cluster is the set of data groups. It is safe for concurrent use.
type Cluster interface {
	// Map returns the newest map that this node knows, with one atomic load. It may be
	// stale: only a group's own log decides which slots it serves.
	Map() *Map
	// Group returns a group whose index is below Map().Groups.
	Group(index int) Group
	// AwaitMap is called after a group refused a command routed by stale. It returns when
	// there is a newer map, or after a short wait; the caller then tries again.
	AwaitMap(ctx context.Context, stale *Map) error
}

// Partial marks the context of a Group.View that may answer only the first commands, at
// least one, if their replies are large.
func Partial(ctx context.Context) context.Context { return context.WithValue(ctx, partial{}, true) }

// IsPartial reports whether ctx is from Partial.
func IsPartial(ctx context.Context) bool { return ctx.Value(partial{}) != nil }

type partial struct{}

// AtLeader marks the context of a Group.View that must not wait for this node's replica.
func AtLeader(ctx context.Context) context.Context { return context.WithValue(ctx, atLeader{}, true) }

// IsAtLeader reports whether ctx is from AtLeader.
func IsAtLeader(ctx context.Context) bool { return ctx.Value(atLeader{}) != nil }

type atLeader struct{}
