package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/session"
	"coordd/raftfsm"
	"coordd/resp"
)

// Reasons for which a healthy node stops by itself.
var (
	ErrShutdown = errors.New("stopped by the SHUTDOWN command")
	ErrRemoved  = errors.New("removed from the cluster")
)

// lifecycle is the state of a node between Start and Close.
type lifecycle struct {
	running context.Context // ends when the node should stop
	stop    context.CancelCauseFunc
	tasks   sync.WaitGroup // background goroutines; all end after Close
	fatal   atomic.Pointer[error]
	remover atomic.Pointer[commands.Client] // who asked this node to remove itself
	http    httpPort
	wired   atomic.Bool // every component exists
}

// Start opens the data directory, bootstraps or joins a cluster, and starts serving.
// ctx bounds only the start. The client ports open last, so that clients of a node
// that is waiting for peers are refused and try another node.
func (n *Node) Start(ctx context.Context) (err error) {
	n.running, n.stop = context.WithCancelCause(context.Background())
	detach := context.AfterFunc(ctx, func() { n.stop(ctx.Err()) })
	defer func() {
		if !detach() {
			err = ctx.Err()
		}
		if err = cmp.Or(n.FatalError(), err); err != nil {
			err = errors.Join(err, n.Close())
			n.Wait()
		}
	}()
	n.warnAboutUsers()
	if n.settings.UsesTLSFiles() {
		n.tasks.Go(func() { every(n.running, certCheckInterval, n.certs.ReloadIfChanged) })
	}
	if err = n.listenHTTP(); err != nil {
		return err
	}
	if err = n.awaitListenNames(); err != nil {
		return err
	}
	if err = n.checkPorts(); err != nil {
		return err
	}
	if n.raft, err = raftfsm.Open(n.running, n.nodeConfig()); err != nil {
		return err
	}
	n.shards.Attach(n.raft)
	n.tasks.Go(func() { n.settingsCache.writeLoop(n.log) })
	n.warnAboutRedisFiles()
	if err = n.awaitRegistry(); err != nil {
		return err
	}
	return n.serve()
}

// serve starts everything that sits on top of Raft.
func (n *Node) serve() (err error) {
	n.blocker.Start(n.blockerConfig())
	n.startEviction()
	cfg := n.sessionConfig()
	if n.handler, err = session.New(cfg); err != nil {
		return err
	}
	n.hub.Start(n.pubsubCluster())
	if err = n.limitClients(); err != nil {
		return err
	}
	n.exchangeClusterPorts()
	n.tasks.Go(func() { every(n.running, portExchangeInterval, n.exchangeClusterPorts) })
	n.tasks.Go(func() { every(n.running, addressBookInterval, n.saveMembers) })
	ln, err := n.listen()
	if err != nil {
		return err
	}
	if n.opts.WrapListener != nil {
		ln = n.opts.WrapListener(ln)
	}
	n.wire = resp.NewServer(ln, n.wireLimits(), n.handler)
	n.wire.Log, n.wire.RequestMemory = n.log, n.budget.Bytes
	n.watchSettings()
	n.tasks.Go(func() { n.budget.run(n.running, n.raft) })
	n.startReporting()
	n.wired.Store(true)
	for _, loop := range n.hooks.loops {
		n.tasks.Go(func() { loop(n.running) })
	}
	for _, task := range []func(context.Context){n.cleanUpFailedNodes, n.trimFences, n.syncScriptLimits, n.syncStreamLimits, n.sentinel.run, n.memory.Run, n.scheduleBackups, n.watchRemoval, n.disconnectWhenLeaving} {
		n.tasks.Go(func() { task(n.running) })
	}
	n.tasks.Go(func() {
		if err := n.wire.Serve(); err != nil {
			n.stop(fmt.Errorf("client port: %w", err))
		}
	})
	n.mountHTTP()
	return nil
}

func (n *Node) watchRemoval(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-n.raft.Left():
		n.log.Error("this node was removed from the cluster (CLUSTER FORGET) and is stopping; to add it again, keep its data directory and start it with --join and another --dir")
		n.awaitRemover(ctx)
		n.stop(ErrRemoved)
	}
}

// disconnectWhenLeaving closes the connections that wait for other clients' commands, from
// the moment at which a node that is being removed may no longer hear of those.
func (n *Node) disconnectWhenLeaving(ctx context.Context) {
	const interval = 100 * time.Millisecond
	disconnectBlocked := sync.OnceFunc(n.blocker.DisconnectAll)
	every(ctx, interval, func() {
		if !n.raft.Leaving() {
			return
		}
		disconnectBlocked()
		for _, c := range n.clients.All() {
			if s := c.State(); s.Told() && !s.Blocked && c != n.remover.Load() {
				c.Kill()
			}
		}
	})
}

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

// Raft returns the Raft layer of a started node.
func (n *Node) Raft() *raftfsm.Node { return n.raft }

// AwaitStop blocks until ctx ends, and returns nil, or until the node has to stop, and
// returns why. The caller then calls Close.
func (n *Node) AwaitStop(ctx context.Context) error {
	select {
	case <-ctx.Done():
	case <-n.running.Done():
	}
	return context.Cause(n.running)
}

// drainTimeout bounds how long a stopping node waits for running commands and for clients
// to take their replies. It covers an election at the default timeouts.
const drainTimeout = 2 * time.Second

// shutDown runs SHUTDOWN. The running commands may still need the background tasks, and one of
// them is the caller.
func (n *Node) shutDown() {
	n.tasks.Go(func() {
		n.wire.Drain(drainTimeout)
		n.stop(ErrShutdown)
	})
}

// Abort makes the node fall silent as in a crash. The caller then calls Close.
func (n *Node) Abort() {
	n.wire.Close()
	n.raft.Abort()
}

// Close disconnects the clients and releases the ports and the data directory. A node that has
// not stopped by itself first answers the running commands. Call it once.
func (n *Node) Close() error {
	if n.wire != nil && n.running.Err() == nil {
		n.wire.Drain(drainTimeout)
	}
	n.stop(nil)
	defer n.closeHTTP()
	if n.wire != nil {
		n.wire.Close()
	}
	if n.raft == nil {
		return nil
	}
	n.hub.Close()
	n.blocker.Close()
	defer n.settingsCache.flush()
	return n.raft.Close()
}

// Wait waits for the commands and background tasks that were running at Close.
func (n *Node) Wait() { n.tasks.Wait() }

// every calls f after each interval until ctx ends.
func every(ctx context.Context, interval time.Duration, f func()) {
	for tick := time.Tick(interval); ; f() {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
	}
}
