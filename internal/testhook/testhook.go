// Package testhook lets a test replace a node's network, clocks and disk latency, and observe its
// log commands. The hooks travel in the context of server.Start, which keeps them out of the public API.
package testhook

import (
	"context"
	"net"
	"time"
)

// Hooks belong to one start of a node. Every field may be nil.
type Hooks struct {
	// Dial opens the connections to other nodes. They are the test's own, and need not authenticate.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Clock is the source of log time.
	Clock interface {
		Wall() int64 // Unix ms
		Monotonic() time.Duration
	}
	// BootTime is the clock of leader leases.
	BootTime func() time.Duration
	// Yield replaces runtime.Gosched where the node measures its scheduling delay.
	Yield func()
	// Sync is called once for each fsync of a log append, a vote or a snapshot, before the write. It may block.
	Sync func()
	// Trace is given the commands of a group at each Stage. It must not change them, and may
	// block except at Proposed.
	Trace func(stage Stage, group uint32, cmds [][]byte)
	// Table is given the node's *commands.Table.
	Table func(any)
}

// Stage is how far a log command has come on one node.
type Stage int

// The stages, in order.
const (
	Proposed  Stage = iota // this node is about to send it to the leader
	Committed              // this replica is about to apply it
	Applied                // this replica has applied it, and has not replied yet
)

type contextKey struct{}

// With returns the context for starting a node with h.
func With(ctx context.Context, h Hooks) context.Context {
	return context.WithValue(ctx, contextKey{}, h)
}

// From returns the hooks in ctx, if any.
func From(ctx context.Context) (h Hooks, found bool) {
	h, found = ctx.Value(contextKey{}).(Hooks)
	return h, found
}
