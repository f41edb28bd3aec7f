package submit

import (
	"context"

	"coordd/internal/wait"
)

// Notifier is a log in the released API, such as shard.Group, to which no method can be added.
type Notifier interface {
	ProposeNotify(ctx context.Context, cmds [][]byte, queued func()) (replies [][]byte, err error)
}

// Marks pass Options to a Notifier, which takes them in its context. Each may be nil.
type Marks struct {
	Renewal, ClosedLoop func(context.Context) context.Context
}

// adapter implements Log on a Notifier.
type adapter struct {
	log   Notifier
	marks Marks
}

// Submit implements Log. Wait raises a panic of the log again.
func (a adapter) Submit(ctx context.Context, cmds [][]byte, options Options) Future {
	if options.Renewal && a.marks.Renewal != nil {
		ctx = a.marks.Renewal(ctx)
	}
	if options.ClosedLoop && a.marks.ClosedLoop != nil {
		ctx = a.marks.ClosedLoop(ctx)
	}
	c := &adaptedCall{queued: wait.NewSignal(), done: make(chan struct{})}
	go c.propose(ctx, a.log, cmds) // ends with ctx
	select {
	case <-c.queued:
	case <-c.done:
	}
	return c
}

// adaptedCall is the Future of an adapter.
type adaptedCall struct {
	queued  wait.Signal
	done    chan struct{} // closed when the rest is set
	replies [][]byte
	err     error
	fault   any
}

func (c *adaptedCall) propose(ctx context.Context, log Notifier, cmds [][]byte) {
	defer close(c.done)
	defer func() { c.fault = recover() }()
	c.replies, c.err = log.ProposeNotify(ctx, cmds, c.queued.Notify)
}

func (c *adaptedCall) Wait() ([][]byte, error) {
	<-c.done
	if c.fault != nil {
		panic(c.fault)
	}
	return c.replies, c.err
}
