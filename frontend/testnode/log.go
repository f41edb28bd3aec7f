package testnode

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"coordd/commands"
	"coordd/commands/commandtest"
	"coordd/commands/core"
	"coordd/internal/submit"
	"coordd/resp"
)

// ErrLost is the result of a proposal to a Log that hangs.
var ErrLost = errors.New("leader lost")

// Log is the log of one group. It panics if its replicas reply differently. Lock it to use its
// fields while requests may be running.
type Log struct {
	sync.Mutex
	Replicas []*commands.Engine
	Index    uint64           // of the last entry
	Options  []submit.Options // of each proposal
	Proposed []int            // the number of commands in each proposal, with those in batches
	Reads    int              // calls of ReadIndex

	Fail       error // the result of all requests
	FailWrites error // the result of proposals
	Hang       bool  // requests wait until their context ends
	Ahead      int64 // ms by which Now is ahead of log time

	node    *Node
	stalled bool
	queued  []*proposal // during a stall
}

// proposal is commands that wait for the end of a stall.
type proposal struct {
	cmds    [][]byte
	renewal bool
	result  chan submit.Future // has room for it
}

// Propose is Submit with the default options, followed by the wait.
func (l *Log) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	return l.Submit(ctx, cmds, submit.Options{}).Wait()
}

// Submit implements submit.Log. It applies cmds to all replicas at once, unless the log hangs or is stalled.
func (l *Log) Submit(ctx context.Context, cmds [][]byte, options submit.Options) submit.Future {
	l.Lock()
	defer l.Unlock()
	l.Options = append(l.Options, options)
	switch {
	case l.Hang:
		return submit.Func(func() ([][]byte, error) {
			<-ctx.Done()
			return nil, ErrLost
		})
	case l.stalled:
		return l.enqueue(ctx, cmds, options)
	}
	return Answered(l.apply(cmds))
}

// Stall simulates a slow command that runs until resume is called. Meanwhile only early renewals are
// answered. Then the renewals are applied, and after them the other proposals.
func (l *Log) Stall() (resume func()) {
	l.Lock()
	defer l.Unlock()
	l.stalled = true
	return func() {
		l.Lock()
		defer l.Unlock()
		for _, renewals := range []bool{true, false} {
			for _, p := range l.queued {
				if p.renewal == renewals {
					p.result <- Answered(l.apply(p.cmds))
				}
			}
		}
		l.stalled, l.queued = false, nil
	}
}

// enqueue commits a proposal during a stall. l is locked.
func (l *Log) enqueue(ctx context.Context, cmds [][]byte, options submit.Options) submit.Future {
	p := &proposal{cmds: cmds, renewal: options.Renewal, result: make(chan submit.Future, 1)}
	l.queued = append(l.queued, p)
	if options.Renewal && options.Early {
		replies := make([][]byte, len(cmds))
		for i, cmd := range cmds {
			replies[i] = l.Replicas[0].EarlyReply(cmd)
		}
		return Answered(replies, nil)
	}
	return submit.Func(func() ([][]byte, error) {
		select {
		case result := <-p.result:
			return result.Wait()
		case <-ctx.Done():
			return nil, ErrLost
		}
	})
}

// apply appends an entry. l is locked.
func (l *Log) apply(cmds [][]byte) ([][]byte, error) {
	l.Proposed = append(l.Proposed, commandtest.CountCommands(cmds))
	if err := cmp.Or(l.Fail, l.FailWrites); err != nil {
		return nil, err
	}
	l.Index++
	now := l.node.Now().UnixMilli()
	replies := l.Replicas[0].Apply(l.Index, now, cmds)
	for _, e := range l.Replicas[1:] {
		if other := e.Apply(l.Index, now, cmds); !slices.EqualFunc(replies, other, bytes.Equal) {
			panic(fmt.Sprintf("replicas answer %.200q with %q and %q", cmds, replies, other))
		}
	}
	return replies, nil
}

// ReadIndex returns the log time.
func (l *Log) ReadIndex(ctx context.Context) (int64, error) {
	if l.hangs(ctx) {
		return 0, ctx.Err()
	}
	l.Lock()
	defer l.Unlock()
	l.Reads++
	return l.node.Now().UnixMilli(), l.Fail
}

// Read is ReadIndex.
func (l *Log) Read(ctx context.Context) (int64, error) { return l.ReadIndex(ctx) }

// Now estimates the log time.
func (l *Log) Now() int64 { return l.node.Now().UnixMilli() + l.Ahead }

func (l *Log) hangs(ctx context.Context) bool {
	l.Lock()
	hang := l.Hang
	l.Unlock()
	if hang {
		<-ctx.Done()
	}
	return hang
}

// Apply proposes one command. An error becomes a CLUSTERDOWN reply.
func (l *Log) Apply(db int, args []string) resp.Reply {
	replies, err := l.Propose(context.Background(), [][]byte{core.EncodeCommand(nil, db, args)})
	if err != nil {
		return resp.Error("CLUSTERDOWN " + err.Error())
	}
	reply, _ := parse(replies[0])
	return reply
}

// CompareStates returns an error if the replicas have different states.
func (l *Log) CompareStates() error {
	for _, e := range l.Replicas[1:] {
		if a, b := l.Replicas[0].Hash(), e.Hash(); a != b {
			return fmt.Errorf("replicas have the states %x and %x", a, b)
		}
	}
	return nil
}
