package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"coordd/frontend/block"
	"coordd/frontend/pubsub"
	"coordd/frontend/session"
	"coordd/internal/defaultuser"
	"coordd/internal/testhook"
	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/resp"
	"coordd/server/internal/listen"
	"coordd/server/internal/reshard"
	"coordd/server/internal/settings"
	"coordd/server/internal/shards"
	"coordd/server/internal/unloaded"
)

// Start opens the data directory, bootstraps or joins a cluster, and starts serving.
// ctx bounds only the start.
func (n *Node) Start(ctx context.Context) (err error) {
	detach := context.AfterFunc(ctx, func() { n.stop(ctx.Err()) })
	defer func() {
		if !detach() {
			err = ctx.Err()
			n.leaver.startInterrupted()
		}
		if err = cmp.Or(n.FatalError(), err); err != nil {
			err = errors.Join(err, n.Close())
			n.Wait()
		}
	}()
	if n.settings.UsesTLSFiles() {
		n.every(certCheckInterval, n.certs.Refresh)
	}
	hooks, _ := testhook.From(ctx)
	s := &startup{Node: n, hooks: hooks}
	for _, step := range []func() error{
		s.checkRedisData,
		s.checkPassword,
		s.checkPeerAccess,
		s.listenHTTP, // probes get answers during the slow steps
		s.checkPorts, // a node that could not serve must not join
		s.openRaft,
		s.awaitCluster,
		s.learnUsers, // before any client can connect
		s.startComponents,
		s.startDNS,
		s.openClientPorts,
		s.startTasks,
		s.acceptClients,
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// startup holds what the steps of Start pass on to each other.
type startup struct {
	*Node
	hooks testhook.Hooks
	ports listen.Ports
}

// checkRedisData refuses a first start beside data that an operator expects to be loaded. A later start only warns.
func (s *startup) checkRedisData() error {
	err := unloaded.Find(&s.settings, s.opts.embedded())
	if err != nil && raftfsm.HasCluster(s.settings.Dir) {
		s.log.Warn(err.Error())
		return nil
	}
	return err
}

// checkPassword refuses to be open although an operator has given a password. A remembered one does not count,
// since a node that is alone drops it.
func (s *startup) checkPassword() error {
	own := s.users.Own()
	rules, _ := own.DefaultUser()
	isOverridden := own.PasswordHash != "" && (rules == "" || defaultuser.Result{Rules: rules}.Open())
	if isOverridden && s.users.DefaultUser(true).Open() {
		return settings.Invalidf("requirepass is set, but clients would need no password, because aclfile or a 'user default' directive " +
			"overrides it; give the password in a line such as 'user default on >PASSWORD ~* &* +@all' there, or remove requirepass")
	}
	return nil
}

func (s *startup) checkPeerAccess() error {
	s.peerAccess.isProtected = s.peerAuth != nil || s.hooks.Dial != nil
	return s.peerAccess.checkStart(s.settings.BootstrapExpect != 1)
}

// checkPorts first waits for the names of the ports that the node opens itself. Advertised
// names are left out, because they may resolve only on other machines.
func (s *startup) checkPorts() error {
	var addrs []string
	if s.opts.Listener == nil && s.opts.TLSListener == nil {
		addrs = append(addrs, s.settings.Addr)
	}
	if s.opts.PeerListener == nil {
		addrs = append(addrs, s.settings.PeerAddr)
	}
	if err := listen.AwaitOwnNames(s.running, s.log, net.DefaultResolver.LookupNetIP, addrs...); err != nil {
		return err
	}
	s.ports = listen.Ports{
		Settings: &s.settings, TLSConfig: s.clientTLS, Log: s.log,
		Plain: s.opts.Listener, TLS: s.opts.TLSListener, Cluster: s.opts.ClusterListener, Sentinel: s.opts.SentinelListener,
	}
	return s.ports.Check()
}

// openRaft opens the data directory, and bootstraps or joins a cluster if it is empty.
func (s *startup) openRaft() (err error) {
	if s.hooks.Table != nil {
		s.hooks.Table(s.table)
	}
	if s.raft.Node, err = raftfsm.Open(testhook.With(s.running, s.hooks), s.raftConfig()); err != nil {
		return err
	}
	s.raft.Attach(s.raft.Node)
	s.background(s.shared.KeepSaved)
	return s.peerAccess.checkStart(s.peerAccess.hasOtherMembers())
}

// awaitCluster has a joining node catch up with the registry, and any node wait for the upgrade of old data.
func (s *startup) awaitCluster() error {
	isNew := s.raft.Start() == 1
	if !s.votes() && (isNew || len(s.raft.Servers(shards.Registry)) == 0) {
		if err := s.awaitRegistry(); err != nil {
			return err
		}
	}
	return s.raft.AwaitUpgrade(s.running)
}

func (s *startup) votes() bool { return s.raft.Info(shards.Registry).IsVoter(s.raft.ID()) }

// learnUsers makes the node no more open than its cluster. One that restarts has cached users, and does not
// wait for a quorum, so that an operator can log in. Its logins are provisional until the users are confirmed.
func (s *startup) learnUsers() error {
	s.shared.DefaultUser.AskPeers(s.running, s.raft.Start() == 1 && s.votes())
	return nil
}

func (s *startup) awaitRegistry() error {
	for s.running.Err() == nil {
		ctx, cancel := context.WithTimeout(s.running, s.settings.RequestTimeout)
		err := s.raft.ReadIndex(ctx, shards.Registry)
		cancel()
		if err == nil {
			return nil
		}
		select {
		case <-s.raft.Left():
			return ErrRemoved
		case <-s.running.Done():
		default:
			s.log.Warn("waiting for the cluster's users before accepting clients; " +
				"a majority of the nodes must be up, and able to reach this node's peer address")
		}
	}
	return context.Cause(s.running)
}

// startComponents starts what sits on top of Raft.
func (s *startup) startComponents() (err error) {
	id, start, groups := s.raft.ID(), s.raft.Start(), s.raft.Cluster
	s.blocker.Start(block.Node{
		ID:             id,
		Start:          start,
		Cluster:        groups,
		RequestTimeout: s.settings.RequestTimeout,
		Unavailable:    raftfsm.ErrUnavailable,
		IsMember:       s.raft.IsMember,
	})
	s.startEviction()
	s.live.Watch("maxmemory", func(string) {
		if warning := s.status.Warning(); warning != "" {
			s.log.Warn(warning)
		}
	})
	if s.handler, err = session.NewHandler(s.sessionNode()); err != nil {
		return err
	}
	s.hub.Start(pubsub.Cluster{Origin: id, Start: start, Cluster: groups, HasLeader: shards.ByIndex(s.raft.HasLeader)})
	s.ports.Handshakes, err = s.clientLimit.Start(&s.settings)
	return err
}

// openClientPorts listens. Connections wait in the backlog until acceptClients.
func (s *startup) openClientPorts() error {
	s.exchange.Swap(s.running) // discovery needs the other nodes' ports
	s.ports.Order = s.handler.Listen
	ln, err := s.ports.Open()
	if err != nil {
		return err
	}
	if s.opts.WrapListener != nil {
		ln = s.opts.WrapListener(ln)
	}
	s.wire = resp.NewServer(ln, s.wireLimits(), s.handler)
	s.wire.Log, s.wire.RequestMemory, s.wire.NoEventLoops = s.log, s.budget.Bytes, s.settings.NoPorts()
	s.wire.BaseID = processNumber(s.runID) << clientCounterBits
	s.wire.ReadAheadAfter = s.handler.ReadAheadAfter()
	s.watchSettings()
	s.rebalancer.Reflect()
	if limit, err := os.ReadFile("/proc/sys/net/core/somaxconn"); err == nil { // Go listens with the maximum
		s.live.Reflect("tcp-backlog", strings.TrimSpace(string(limit)))
	}
	return nil
}

// leadershipCheck is how soon a new leader begins to release the attachments of ended leases.
const leadershipCheck = 50 * time.Millisecond

// startTasks starts the background tasks, among them the lease that confirms the users.
func (s *startup) startTasks() error {
	s.wired.Store(true)
	for _, loop := range []func(context.Context, *wait.Activity){
		s.raft.Run, s.logged.Run, s.exchange.Run, s.sentinel.Run,
		func(ctx context.Context, a *wait.Activity) {
			a.Every(ctx, leadershipCheck, s.leases.CheckLeadership)
		},
	} {
		s.tasks.Go(func() { loop(s.running, s.RaftActivity()) })
	}
	s.background(
		s.shared.Run, s.leases.Run, s.transactions.Recover, s.clientLimit.Run, s.topology.SaveMembers, s.rebalancer.FollowReplicas, s.rebalancer.Run,
		s.maintainer.DropFailedClients, s.watchRemoval, s.backups.ExpireViews, s.topology.WatchElections,
		reshard.Driver{Cluster: s.resharder, Log: s.log, Changed: s.planChanged, Activity: s.commandsServed, Transactions: s.transactions}.Run,
		func(ctx context.Context) { s.backups.RunSchedule(ctx, s.settings.Backups) },
	)
	s.startReclaimer()
	s.every(sampleInterval, func() {
		s.sampleInfo(s.counters.Traffic())
		s.status.Traffic.Sample()
	})
	return nil
}

// acceptClients settles the users and settings, and then serves RESP and all HTTP routes.
func (s *startup) acceptClients() error {
	s.shared.Edits.Await(s.running)
	defaultUser := s.shared.DefaultUser
	defaultUser.ForgetIfAlone()
	s.background(defaultUser.Remember, defaultUser.Report)
	s.tasks.Go(func() {
		if err := s.wire.Serve(); err != nil {
			s.stop(fmt.Errorf("client port: %w", err))
		}
	})
	s.mountHTTP()
	return nil
}
