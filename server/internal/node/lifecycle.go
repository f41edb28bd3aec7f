package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands/block"
	"coordd/commands/pubsub"
	"coordd/commands/session"
	"coordd/internal/testhook"
	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/resp"
	"coordd/server/internal/listen"
	"coordd/server/internal/reshard"
	"coordd/server/internal/shards"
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
	wired   atomic.Bool // every component has started
	leave   leaveState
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

// Start opens the data directory, bootstraps or joins a cluster, and starts serving.
// ctx bounds only the start.
func (n *Node) Start(ctx context.Context) (err error) {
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
	n.shared.WarnAboutUsers()
	if n.settings.UsesTLSFiles() {
		n.every(certCheckInterval, n.certs.ReloadIfChanged)
	}
	if err = n.listenHTTP(); err != nil {
		return err
	}
	if err = n.awaitListenNames(); err != nil {
		return err
	}
	ports := listen.Ports{Settings: &n.settings, Plain: n.opts.Listener, TLS: n.opts.TLSListener, Cluster: n.opts.ClusterListener, TLSConfig: n.clientTLS, Log: n.log}
	if err = ports.Check(); err != nil {
		return err
	}
	hooks, _ := testhook.From(ctx)
	if hooks.Table != nil {
		hooks.Table(n.table)
	}
	if n.raft.Node, err = raftfsm.Open(testhook.With(n.running, hooks), n.raftConfig()); err != nil {
		return err
	}
	n.raft.Attach(n.raft.Node)
	n.background(n.shared.KeepSaved)
	n.warnAboutRedisFiles()
	if err = n.awaitRegistry(); err != nil {
		return err
	}
	return n.serve(ports)
}

// awaitListenNames waits for the names of the ports that the node opens itself. Advertised
// names are left out, because they may resolve only on other machines.
func (n *Node) awaitListenNames() error {
	var addrs []string
	if n.opts.Listener == nil && n.opts.TLSListener == nil {
		addrs = append(addrs, n.settings.Addr)
	}
	if n.opts.PeerListener == nil {
		addrs = append(addrs, n.settings.PeerAddr)
	}
	return listen.AwaitOwnNames(n.running, n.log, net.DefaultResolver.LookupNetIP, addrs...)
}

// awaitRegistry keeps a node that has just joined, and so has no cached users, from accepting
// clients before it has the registry.
func (n *Node) awaitRegistry() error {
	servers := n.raft.Servers(shards.Registry)
	votes := slices.ContainsFunc(servers, func(s raftfsm.Server) bool { return s.ID == n.raft.ID() && s.Voter })
	if votes || len(servers) > 0 && n.raft.Start() > 1 {
		return nil
	}
	for n.running.Err() == nil {
		ctx, cancel := context.WithTimeout(n.running, n.settings.RequestTimeout)
		err := n.raft.ReadIndex(ctx, shards.Registry)
		cancel()
		if err == nil {
			return nil
		}
		select {
		case <-n.raft.Left():
			return ErrRemoved
		case <-n.running.Done():
		default:
			n.log.Warn("waiting for the cluster's users before accepting clients; the other nodes must be able to reach this node's peer address")
		}
	}
	return context.Cause(n.running)
}

// serve starts everything that sits on top of Raft.
func (n *Node) serve(ports listen.Ports) (err error) {
	id, start, groups := n.raft.ID(), n.raft.Start(), n.raft.Cluster
	n.blocker.Start(block.Node{
		ID:             id,
		Start:          start,
		Cluster:        groups,
		AdmitsBlocked:  n.clientMemory.AdmitsBlocked,
		RequestTimeout: n.settings.RequestTimeout,
		Unavailable:    raftfsm.ErrUnavailable,
		Renewal:        raftfsm.Renewal,
	})
	n.startEviction()
	if warning := n.status.Warning(); warning != "" {
		n.log.Warn(warning)
	}
	if n.handler, err = session.NewHandler(n.sessionNode()); err != nil {
		return err
	}
	n.hub.Start(pubsub.Cluster{Origin: id, Start: start, Cluster: groups, HasLeader: shards.ByIndex(n.raft.HasLeader)})
	if ports.Handshakes, err = n.clientLimit.Start(&n.settings); err != nil {
		return err
	}
	if err = n.startDNS(); err != nil {
		return err
	}
	n.exchange.Swap(n.running)
	ports.Order = n.handler.Listen
	ln, err := ports.Open()
	if err != nil {
		return err
	}
	if n.opts.WrapListener != nil {
		ln = n.opts.WrapListener(ln)
	}
	n.wire = resp.NewServer(ln, n.wireLimits(), boundedHandler{n.handler, n.clientMemory})
	n.wire.Log, n.wire.RequestMemory, n.wire.NoEventLoops = n.log, n.budget.Bytes, n.settings.NoPorts()
	n.watchSettings()
	n.rebalancer.Reflect()
	if limit, err := os.ReadFile("/proc/sys/net/core/somaxconn"); err == nil { // Go listens with the maximum
		n.live.Reflect("tcp-backlog", strings.TrimSpace(string(limit)))
	}
	n.wired.Store(true)
	n.startTasks()
	n.shared.ForgetPasswordIfAlone()
	n.tasks.Go(func() {
		if err := n.wire.Serve(); err != nil {
			n.stop(fmt.Errorf("client port: %w", err))
		}
	})
	n.mountHTTP()
	return nil
}

// RaftActivity is notified when the node's state or its view of the cluster may have changed.
func (n *Node) RaftActivity() *wait.Activity { return n.raft.Node.Activity() }

// leadershipCheck is how soon a new leader begins to release the attachments of ended leases.
const leadershipCheck = 50 * time.Millisecond

func (n *Node) startTasks() {
	for _, loop := range []func(context.Context, *wait.Activity){
		n.raft.Run, n.logged.Run, n.memory.Run, n.exchange.Run, n.sentinel.Run, n.maintainer.DisconnectWhenLeaving,
		func(ctx context.Context, a *wait.Activity) {
			a.Every(ctx, leadershipCheck, n.leases.CheckLeadership)
		},
	} {
		n.tasks.Go(func() { loop(n.running, n.RaftActivity()) })
	}
	n.background(
		n.shared.Run, n.leases.Run, n.transactions.Recover, n.clientLimit.Run, n.topology.SaveMembers, n.rebalancer.FollowReplicas, n.rebalancer.Run,
		n.maintainer.DropFailedClients, n.watchRemoval, n.backups.ExpireViews,
		reshard.Driver{Cluster: n.resharder, Log: n.log, Changed: n.planChanged, Activity: n.commandsServed, Transactions: n.transactions}.Run,
		func(ctx context.Context) { n.backups.RunSchedule(ctx, n.settings.Backups) },
	)
	n.every(sampleInterval, func() { n.sampleInfo(n.counters.Traffic()) })
}

func (n *Node) watchRemoval(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-n.raft.Left():
		if n.wire.Draining() { // it is stopping already
			return
		}
		n.log.Error("this node was removed from the cluster (by CLUSTER FORGET, leave-on-shutdown or remove-dead-after) and is stopping; to add it again, keep its data directory and start it with --join and another --dir")
		n.maintainer.AwaitRemover(ctx)
		n.stop(ErrRemoved)
	}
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
		n.stopServing()
		n.stop(ErrShutdown)
	})
}

// Abort makes the node fall silent as in a crash. The caller then calls Close.
func (n *Node) Abort() {
	n.leave.skip.Store(true)
	n.ForceStop()
	n.wire.Close()
	n.raft.Abort()
}

// Close is the graceful shutdown. A node that has not stopped by itself first answers the running
// commands. Then it disconnects the clients and releases its ports and data directory. Call it once.
func (n *Node) Close() error {
	if n.wire != nil && n.running.Err() == nil {
		n.stopServing()
	}
	n.stop(nil)
	if n.http.server != nil {
		defer n.http.server.Close()
	}
	if n.dns != nil {
		n.dns.Close()
	}
	if n.wire != nil {
		n.wire.Close()
	}
	if n.raft.Node == nil {
		return nil
	}
	n.hub.Close()
	n.blocker.Close()
	defer n.shared.Flush()
	return errors.Join(n.leave.failure(), n.raft.Close())
}

// Wait waits for the commands and background tasks that were running at Close.
func (n *Node) Wait() { n.tasks.Wait() }
