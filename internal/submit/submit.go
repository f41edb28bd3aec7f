// Package submit is how commands reach the log of a Raft group. The command layer calls [Log.Submit],
// package raftfsm implements it, and neither imports the other.
//
// The Propose methods of both layers are Submit with the default options, followed by [Future.Wait].
// A [Holder] in front of a log keeps out the commands that turn out to change nothing.
package submit

import (
	"context"
	"time"
)

// Log is the log of one group. It is safe for concurrent use.
type Log interface {
	// Submit returns once cmds are queued, without waiting for a leader. They are applied in order and at
	// most once, and only a renewal can overtake them. The log keeps their bytes.
	Submit(ctx context.Context, cmds [][]byte, options Options) Future
}

// Options say how a log schedules commands.
type Options struct {
	// Renewal is for small commands that keep a lock or lease alive. They overtake the node's other commands.
	Renewal bool
	// Early lets a renewal be answered once it is committed, if a slow command keeps it from being applied.
	Early bool
	// ClosedLoop says that the clients send their next request as soon as they have a reply, so the next
	// batch waits a moment for them.
	ClosedLoop bool
}

// Future is the result of queued commands.
type Future interface {
	// Wait returns a reply for each command, in resp.Wire form. If the context of Submit ends first, it
	// withdraws the commands, and its error says whether they may have been applied. Call it exactly once.
	Wait() (replies [][]byte, err error)
}

// Func is a Future that calls a function.
type Func func() ([][]byte, error)

// Wait implements Future.
func (f Func) Wait() ([][]byte, error) { return f() }

// Failed returns the Future of commands that were not queued.
func Failed(err error) Future { return failed{err} }

type failed struct{ err error }

func (f failed) Wait() ([][]byte, error) { return nil, f.err }

// Post is Submit for commands whose result does not matter.
func Post(ctx context.Context, log Log, timeout time.Duration, cmds [][]byte, options Options) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	future := log.Submit(ctx, cmds, options)
	go func() { // ends with ctx
		defer cancel()
		_, _ = future.Wait()
	}()
}
