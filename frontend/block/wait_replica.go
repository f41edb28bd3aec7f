package block

import (
	"context"
	"math/rand/v2"
	"slices"

	"coordd/commands"
	"coordd/commands/core"
	blockstate "coordd/commands/state/block"
	"coordd/frontend/shard"
	"coordd/internal/wait"
	"coordd/store"
)

// replicaWait is an XREAD that waits on this node's replica. It takes nothing, so it needs no place in a
// queue: apply runs it after each command that changes one of its streams (readers.go).
type replicaWait struct {
	*client
	group   *group
	replica *replica
	reader  *reader
}

// start registers the reader before its first read, so that it misses nothing. That read is as recent as
// any other, and what this node applies later is more so.
func (w *replicaWait) start() Outcome {
	w.reader = &reader{id: w.b.nextID(), db: w.DB, spec: w.Spec, again: w.Reread, done: make(chan struct{})}
	for i := range w.Spec.Keys.In(w.Args) {
		w.reader.keys = append(w.reader.keys, w.Args[i])
	}
	w.replica.readers.add(w.reader)
	positioned := w.takePosition()
	w.Queued()
	if err := w.confirm(); err != nil {
		return failedWith(err)
	}
	reply, started := commands.WrongGroup(), w.startReader()
	if started {
		reply = w.replica.ViewInTurn(0, rand.Uint64(), w.DB, w.Spec, w.Args)
	}
	switch first := outcomeOf(reply); {
	case w.hasOutcome() && w.reader.outcome.State == Served:
		return w.reader.outcome
	case first.State == Moved && (started || positioned): // it must not start over, or "$" would skip entries
		w.replica.readers.displace(w.reader)
	case !blockstate.IsEmpty(reply):
		return first
	}
	return Outcome{State: Empty}
}

// takePosition puts the reader ahead of the writes that this node receives later. It reports whether the log
// has resolved a "$" for that.
func (w *replicaWait) takePosition() (positioned bool) {
	switch {
	case w.Client.State().ReadOnly:
	case w.StartsAtEnd():
		w.Args, positioned = w.group.logPosition(w.reader, w.Args, w.Queued)
	default:
		w.replica.readers.expect(w.reader, slices.Clone(w.Args))
	}
	return positioned
}

// confirm returns when the replica is recent enough for the first read. After READONLY it gives up on that soon.
func (w *replicaWait) confirm() error {
	timeout := w.b.node.RequestTimeout
	mayBeStale := w.Client.State().ReadOnly && w.group.Loaded()
	if mayBeStale {
		timeout = core.StaleAfter
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	lookups := make([][]byte, len(w.reader.keys)) // they expire the streams that are due
	for i, key := range w.reader.keys {
		lookups[i] = core.EncodeCommand(nil, w.DB, []string{commands.KeyVersion.Name, key})
	}
	if _, err := shard.Read(ctx, w.group.Group, lookups); err != nil && !mayBeStale {
		return err
	}
	return nil
}

// startReader starts the reader at the replica's state, unless the log has started it. It reports false if
// the replica does not serve its streams.
func (w *replicaWait) startReader() (started bool) {
	if w.group.currentReplica() != w.replica {
		return false
	}
	w.replica.Inspect(0, func(tx *store.Tx) {
		if started = commands.Serves(tx, w.Spec, w.Args); started {
			w.Args = w.replica.readers.start(w.reader, blockstate.ResolveIn(tx.On(w.DB), w.Spec, w.Args))
		}
	})
	return started
}

func (w *replicaWait) changed() <-chan struct{} { return w.reader.done }

func (w *replicaWait) check() Outcome {
	switch w.sleeper.ended {
	case notEnded:
		return w.reader.outcome
	case timedOut:
		w.catchUp()
		if w.hasOutcome() {
			return w.reader.outcome
		}
	}
	return Outcome{State: Empty}
}

// catchUp applies the writes that have committed before the timeout. The client's next "$" would skip them.
func (w *replicaWait) catchUp() {
	ctx, cancel := context.WithTimeout(w.b.ctx, core.StaleAfter)
	defer cancel()
	_, _ = w.group.Read(ctx) // without a leader, the timeout stands
	w.group.currentReplica()
}

// hasOutcome reports whether an entry that this node has applied has ended the reader.
func (w *replicaWait) hasOutcome() bool {
	w.replica.Settle()
	return wait.IsClosed(w.reader.done)
}

func (w *replicaWait) stop() { w.replica.readers.remove(w.reader) }
