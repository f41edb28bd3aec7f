// Package ordering keeps dependent commands of different connections in their order of arrival.
//
// Connection goroutines run in any order, so a PUBLISH could overtake an earlier SUBSCRIBE, or an
// LPUSH an earlier BLPOP. A pipeline with such a command waits until the earlier pipelines of the
// other kind are queued for the log (package arrival), and passes its turn on as soon as its own
// last such command is. All other pipelines never wait.
package ordering

import (
	"context"
	"sync/atomic"
	"time"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/arrival"
	"coordd/frontend/session/internal/txn"
)

const (
	// MaxWait bounds how long one stalled connection delays another's commands.
	MaxWait = 500 * time.Millisecond

	// orderedPushes is how many pushes after startup or after a blocking command wait for
	// blocking commands that arrived before them. The wait costs system calls, which a
	// workload that never blocks soon stops paying.
	orderedPushes = 10_000

	changes = trait.Subscribes | trait.Unsubscribes | trait.Resets | trait.Quits
	ordered = changes | trait.MayPublish | trait.ReadsSubscribers | trait.Exec
)

// Subscriptions is the part of pub/sub that a Turn waits for.
type Subscriptions interface {
	// Flush queues all changes made so far ahead of later proposals.
	Flush()
	// Sync waits until all changes made so far have committed, or ctx ends.
	Sync(ctx context.Context)
	// EventsEnabled reports whether writes publish keyspace events.
	EventsEnabled() bool
}

// Node is the state that all connections share. It is safe for concurrent use.
type Node struct {
	*arrival.Order
	Subscriptions Subscriptions
	FlushBlocked  func() // queues the blocking reads that have begun

	pushes atomic.Int64 // since the last blocking command
}

// Flush queues the subscription changes and blocking reads that have had their turn, so that a
// pipeline which may publish follows them in the log.
func (n *Node) Flush() {
	n.FlushBlocked()
	n.Subscriptions.Flush()
}

func (n *Node) isOrderedPush(spec *core.Spec) bool {
	return spec.Is(trait.AddsData) && n.pushes.Load() < orderedPushes
}

// role returns the traits by which a command is ordered. A push is ordered like a publish, and so
// is every write while keyspace events are enabled.
func (n *Node) role(spec *core.Spec, events bool) trait.Set {
	switch {
	case spec == nil:
	case spec.Is(ordered):
		return spec.Traits & ordered
	case n.isOrderedPush(spec) && n.pushes.Add(1) <= orderedPushes, events && spec.Flags&core.Write != 0:
		return trait.MayPublish
	}
	return 0
}

// Turn is the position of one connection.
type Turn struct {
	*arrival.Conn
	Node *Node

	last     uint64       // number of the pipeline's last command with a role; 0 if none
	lastRole trait.Set    // of that command
	unqueued atomic.Int32 // proposals of that command's run that are not queued yet
}

// Await waits for what other connections sent earlier and a pipeline depends on. specs has nil
// for an unknown command, first is the number of specs[0], and queue is the open transaction.
// blocks says that specs[0] waits for data. A later blocking command is not ordered: it would
// hold up other connections until the commands ahead of it have committed.
func (t *Turn) Await(first uint64, specs []*core.Spec, queue []txn.Command, blocks bool) {
	roles := t.classify(first, specs, queue)
	var kind arrival.Kind
	if roles&changes != 0 || blocks {
		kind |= arrival.Changes
	}
	if roles&(trait.MayPublish|trait.ReadsSubscribers) != 0 || blocks {
		kind |= arrival.Observes
	}
	if blocks {
		t.Node.pushes.Store(0)
	}
	if t.Begin(kind); roles&trait.MayPublish != 0 {
		t.Node.Flush()
	}
	if roles&trait.ReadsSubscribers != 0 { // a read does not queue behind proposals
		ctx, cancel := context.WithTimeout(context.Background(), MaxWait)
		defer cancel()
		t.Node.Subscriptions.Sync(ctx)
	}
}

// Register is Await without the wait, for a pipeline of commands that at most publish. If it reports
// true, either Wait, or Ready and Node.Flush, must precede their proposal.
func (t *Turn) Register(first uint64, specs []*core.Spec) (ordered bool) {
	if t.classify(first, specs, nil) == 0 {
		t.Begin(0)
		return false
	}
	t.Conn.Register(arrival.Observes)
	return true
}

// Wait completes Register, unless the turn has been passed on.
func (t *Turn) Wait() {
	if t.last != 0 {
		t.Conn.Await()
		t.Node.Flush()
	}
}

// Skip replaces Await for a pipeline that is not ordered.
func (t *Turn) Skip() {
	t.last = 0
	t.Begin(0)
}

// classify returns the roles of a pipeline and records the last command that has one.
func (t *Turn) classify(first uint64, specs []*core.Spec, queue []txn.Command) (roles trait.Set) {
	t.last = 0
	events := t.Node.Subscriptions.EventsEnabled()
	for i, spec := range specs {
		role := t.Node.role(spec, events)
		if role == trait.Exec { // it has the roles of the queued commands
			role = roles
			for _, q := range queue {
				role |= t.Node.role(q.Spec, events)
			}
			queue = nil
		}
		if role != 0 {
			roles |= role
			t.last, t.lastRole = first+uint64(i), role
		}
	}
	return roles
}

// Pass lets other connections continue if no command from number next on has a role.
func (t *Turn) Pass(next uint64) {
	if t.last != 0 && t.last < next {
		t.last = 0
		t.Queued()
	}
}

// PassWhenQueued prepares a run that ends with command number last. If it has the pipeline's last
// command with a role, and that only publishes, the turn passes once its proposals are queued.
func (t *Turn) PassWhenQueued(last uint64, proposals int) {
	if t.last == 0 || t.last > last || t.lastRole != trait.MayPublish {
		proposals = 0
	}
	t.unqueued.Store(int32(proposals))
}

// ProposalQueued reports that other connections need no longer wait for one of those proposals. It is
// safe for concurrent use.
func (t *Turn) ProposalQueued() {
	if t.unqueued.Add(-1) == 0 {
		t.Queued()
	}
}
