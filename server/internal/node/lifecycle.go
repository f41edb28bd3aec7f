package node

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"coordd/internal/wait"
)

// Reasons for which a healthy node stops by itself.
var (
	ErrShutdown = errors.New("stopped by the SHUTDOWN command")
	ErrRemoved  = errors.New("removed from the cluster")
)

// lifecycle is the state of a node between Start and Close.
type lifecycle struct {
	running       context.Context // ends when the node should stop
	stop          context.CancelCauseFunc
	tasks         sync.WaitGroup // background goroutines; all end after Close
	fatal         atomic.Pointer[error]
	wired         atomic.Bool // every component has started
	stopRequested atomic.Bool
}

// background runs loops until the node stops.
func (l *lifecycle) background(loops ...func(context.Context)) {
	for _, loop := range loops {
		l.tasks.Go(func() { loop(l.running) })
	}
}

func (l *lifecycle) every(interval time.Duration, f func()) {
	l.tasks.Go(func() { wait.EveryTick(l.running, interval, f) })
}

// RaftActivity is notified when the node's state or its view of the cluster may have changed.
func (n *Node) RaftActivity() *wait.Activity { return n.raft.Node.Activity() }

// fail handles an error after which Raft acknowledges nothing more.
func (n *Node) fail(err error) {
	n.fatal.Store(&err)
	if n.opts.OnFatal != nil {
		n.opts.OnFatal(err)
	}
	n.log.Error("fatal error, stopping the node", "error", err)
	n.stop(err)
}

// FatalError returns the error that made the node fail, or nil.
func (n *Node) FatalError() error {
	if err := n.fatal.Load(); err != nil {
		return *err
	}
	return nil
}

// AwaitStop blocks until ctx ends, and returns nil, or until the node has to stop, and
// returns why. The caller then calls Close.
func (n *Node) AwaitStop(ctx context.Context) error {
	select {
	case <-ctx.Done():
	case <-n.running.Done():
	}
	return context.Cause(n.running)
}
