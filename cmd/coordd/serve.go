package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/acl"
	"coordd/commands/admin"
	"coordd/commands/block"
	"coordd/commands/config"
	"coordd/commands/observe"
	"coordd/commands/pubsub"
	"coordd/commands/script"
	"coordd/commands/session"
	"coordd/commands/tracking"
	"coordd/raftfsm"
	"coordd/raftfsm/peer"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// server is one node, put together.
type server struct {
	settings Settings
	log      *slog.Logger
	started  time.Time
	runID    string
	stop     context.CancelFunc // ends serve in order

	table    *commands.Table
	engines  []*commands.Engine // by group; [0] is nil, since group 0 holds no keys
	clients  *session.Clients
	blocker  *block.Blocker
	pauses   *session.Pauses
	observed *observe.Recorder
	room     *room
	node     *raftfsm.Node
	groups   int // of keys; 0 until the node opens
	ring     ring.Ring
	handler  *session.Handler
	front    *resp.Server
	hub      *pubsub.Hub
	tracker  *tracking.Tracker

	topology topology

	certs certificates
	proof *peer.Proof // to other nodes; nil: none

	users   *acl.Users
	decided remembered[config.Decided] // settings of the cluster
	known   remembered[acl.Decided]    // its users
	asked   atomic.Pointer[time.Time]  // when this node last made sure that it knows them
	live    *config.Settings           // what CONFIG shows and changes
	level   slog.LevelVar              // of log
	counted atomic.Pointer[admin.Node] // the counters at the last CONFIG RESETSTAT; nil: nothing

	files files // how many the system allows, and to whom
}

// newServer makes a node with all its parts, of which none runs yet. stop has it
// end in order.
func newServer(s Settings, stop context.CancelFunc, stderr io.Writer) (srv *server, err error) {
	srv = &server{
		settings: s, stop: stop, started: time.Now(), runID: newRunID(), clients: session.NewClients(), pauses: session.NewPauses(),
		decided: newRemembered[config.Decided](s.Dir, settingsFile), known: newRemembered[acl.Decided](s.Dir, usersFile),
	}
	srv.log = slog.New(slog.NewTextHandler(stderr, &slog.HandlerOptions{Level: &srv.level}))
	srv.level.Set(s.slogLevel())
	srv.room = newRoom(srv.log)
	shown := s.RedisConfig()
	shown["requirepass"] = "" // it is the users' now
	if srv.live, err = config.New(shown); err != nil {
		return nil, err
	}
	if srv.users, err = acl.New(srv.aclConfig()); err != nil {
		return nil, err
	}
	if err = srv.prove(); err != nil {
		return nil, err
	}
	srv.observed = observe.New(func() *commands.Table { return srv.table }, time.Now)
	if srv.hub, err = pubsub.NewHub(pubsub.Config{Own: isOwnChannel, RequestTimeout: s.RequestTimeout}); err != nil {
		return nil, err
	}
	if srv.tracker, err = tracking.New(srv.trackingConfig()); err != nil {
		return nil, err
	}
	srv.blocker = block.New(func() *commands.Table { return srv.table })
	if srv.table, err = srv.commandTable(); err != nil {
		return nil, err
	}
	return srv, srv.recall()
}

// serve runs a node until ctx ends or it cannot go on. In the order of its
// lines: try the client port, so that a taken one is known at once; open the
// node, which may wait for others to found a cluster with; then let clients in.
// It is taken down in the opposite order: no more clients, then the node.
// Until clients are let in their port refuses them: one that accepts would have
// them wait without an end, and not turn to another node.
func serve(ctx context.Context, s Settings, stdout, stderr io.Writer) (err error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if err := raftfsm.Accessible(s.Dir); err != nil {
		return err
	}
	srv, err := newServer(s, stop, stderr)
	if err != nil {
		return err
	}
	srv.warnAboutUsers()
	srv.certs.startReloading(ctx)
	if err = srv.tryPorts(); err != nil {
		return err
	}
	if srv.node, err = raftfsm.Open(ctx, srv.nodeConfig()); err != nil {
		if ctx.Err() != nil {
			return nil // told to stop while it waited for others
		}
		return err
	}
	go srv.decided.keep(srv.log)
	defer func() {
		err = errors.Join(err, srv.node.Close())
		srv.decided.finish()
	}()
	srv.engines = srv.engines[:srv.groups+1]
	srv.blocker.Start(srv.waitingRoom())
	defer srv.blocker.Close()
	running, end := context.WithCancel(context.Background())
	defer end()
	go srv.watchAbsent(running)
	go srv.trimFences(running)
	cfg := srv.sessionConfig()
	if srv.handler, err = session.New(cfg); err != nil {
		return err
	}
	srv.hub.Start(srv.audience(cfg))
	defer srv.hub.Close()
	go srv.tellSentinelClients(running)
	if err = srv.shareFiles(); err != nil {
		return err
	}
	ln, err := srv.listen()
	if err != nil {
		return err
	}
	defer ln.Close()
	srv.front = resp.NewServer(ln, srv.wireLimits(), srv.handler)
	srv.front.Log = srv.log
	srv.followSettings()
	go srv.room.watch(running)
	go every(running, restInterval, newRest(srv.work).look)
	go every(running, recently/4, srv.keepAbreast)
	served := make(chan error, 1)
	go func() { served <- srv.front.Serve() }()
	srv.announce(stdout)
	select {
	case <-ctx.Done():
	case err = <-served:
	case <-srv.node.Left(): // not a failure, or a supervisor would restart the node forever
		srv.log.Error("this node was removed from the cluster (CLUSTER FORGET) and is exiting; to add it again, start it with --join on an empty data directory")
	}
	srv.front.Close()
	return err
}

// announce says where the node is and what to type next.
func (srv *server) announce(w io.Writer) {
	s := srv.settings
	clients := s.Addr
	switch {
	case s.plainPort() == 0:
		clients = s.clientAddress(s.TLSPort) + " (TLS)"
	case s.TLSPort > 0:
		clients += fmt.Sprintf(", with TLS port %d", s.TLSPort)
	}
	fmt.Fprintf(w, "coordd %s, node %s\n"+
		"  clients  %s\n"+
		"  peers    %s\n"+
		"  data     %s\n"+
		"next: %s\n",
		version, srv.node.ID()[:8], clients, s.PeerAddr, s.Dir, srv.next())
}

// next is a command that works, or what has to be done before one does.
func (srv *server) next() string {
	host, port, _ := net.SplitHostPort(srv.settings.Advertise)
	if srv.protected() && !isLoopback(host) {
		return "a password for clients (requirepass-file), or --protected-mode no: until then they are let in over the loopback interface alone"
	}
	flags := ""
	if srv.settings.plainPort() == 0 {
		flags = " --tls"
	}
	if !srv.users.Passwordless() {
		flags += " --askpass"
	}
	return fmt.Sprintf("redis-cli%s -h %s -p %s SET greeting hello", flags, host, port)
}

// commandTable joins the commands of all packages.
func (srv *server) commandTable() (*commands.Table, error) {
	own, err := admin.Groups(admin.Config{
		Table:   func() *commands.Table { return srv.table },
		Clients: srv.clients.All,
		Unblock: srv.blocker.Unblock,
		Users:   srv.users,
		Cluster: clusterView{srv},
		Node:    srv.nodeInfo,
		Keys:    srv.keys,
		Read:    srv.readKey,
		Pauses:  srv.pauses, Statistics: srv.observed,
		Save: srv.saveAll,
		Stop: func() { srv.stop() },
		Now:  time.Now,

		WallTime:     func() time.Time { return srv.node.Group(1).WallTime() },
		DebugCommand: func() string { return srv.live.Get("enable-debug-command") },
	})
	if err != nil {
		return nil, err
	}
	faces, err := srv.faces()
	if err != nil {
		return nil, err
	}
	scripting, err := srv.scripting()
	if err != nil {
		return nil, err
	}
	settings, err := config.Groups(config.Config{
		Table:    func() *commands.Table { return srv.table },
		Settings: srv.live, Decide: srv.decide, SetPassword: srv.users.SetPassword, Still: srv.still, Prepare: srv.prepare, Rewrite: srv.rewriteConfig, ResetStats: srv.resetStats,
		PrepareShared: srv.prepareShared,
	})
	if err != nil {
		return nil, err
	}
	return commands.NewTable(slices.Concat(commands.DataGroups(), []commands.Group{session.Transactions()}, srv.hub.Groups(), srv.blocker.Groups(), srv.tracker.Groups(), srv.users.Groups(), own, faces, scripting, settings, srv.observed.Groups())...), nil
}

// scripting are the commands that run clients' programs.
func (srv *server) scripting() ([]commands.Group, error) {
	levels := [...]slog.Level{slog.LevelDebug, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn}
	return script.Groups(script.Config{
		Table:  func() *commands.Table { return srv.table },
		Owner:  srv.owner,
		Groups: func() int { return srv.groups },
		Log: func(level int, message string) {
			srv.log.Log(context.Background(), levels[level], message, "from", "script")
		},
	})
}

// owner is the group of a slot, counted from 0.
func (srv *server) owner(slot uint16) int { return srv.ring.Owner(slot) - 1 }

// protected tells whether only clients of this machine are let in.
func (srv *server) protected() bool {
	return srv.live.Get("protected-mode") == "yes" && srv.users.Passwordless()
}

// work counts the entries that this node has applied and the commands of its clients.
func (srv *server) work() (n uint64) {
	for group := range srv.engines {
		n += srv.node.Group(uint32(group)).Status().Applied
	}
	return n + uint64(srv.handler.Stats().Commands)
}

// keys counts the keys of a database over all groups, and those with a deadline.
func (srv *server) keys(db int) (keys, expires int) {
	for _, e := range srv.engines[1:] {
		k, x := e.Keys(db)
		keys, expires = keys+k, expires+x
	}
	return keys, expires
}

func (srv *server) nodeConfig() raftfsm.Config {
	s := srv.settings
	reads, err := raftfsm.ParseReadLevel(s.Reads)
	if err != nil {
		panic(err) // the settings have been checked
	}
	srv.engines = make([]*commands.Engine, maxGroups+1)
	return raftfsm.Config{
		Dir: s.Dir, PeerAddr: s.PeerAddr, PeerAdvertise: s.PeerAdvertise, ClientAddr: s.Advertise,
		Groups: s.Groups, BootstrapExpect: s.BootstrapExpect, Join: s.Join, MaxFeatureVersion: s.MaxFeatureVersion,
		TLSPort: s.announcedTLSPort(), Proof: srv.proof,
		RaftLog: s.RaftLog, Reads: reads,
		HeartbeatTimeout: s.HeartbeatTimeout, ElectionTimeout: s.ElectionTimeout,
		SnapshotEntries: int64(s.SnapshotEntries), SnapshotBytes: s.SnapshotBytes,
		NewMachine: srv.newMachine,
		Fatal:      srv.die,
		Log:        srv.log,
	}
}

// machine fits an engine to raftfsm.
type machine struct{ *commands.Engine }

var _ raftfsm.VersionedMachine = machine{}

// Freeze implements raftfsm.Machine.
func (m machine) Freeze() raftfsm.Frozen { return m.Engine.Freeze() }

// newMachine is first called before any entry is applied, and the ring is there
// from then on: scripts ask it where keys belong.
func (srv *server) newMachine(group uint32, groups int) raftfsm.Machine {
	if srv.groups == 0 {
		srv.groups, srv.ring = groups, ring.New(groups)
	}
	e := commands.NewEngine(srv.table, store.New(ring.SlotOf))
	e.Wake(srv.blocker.Wake)
	e.Observe(srv.outlet(int(group) - 1))
	e.OnMiss(func(missed []any) { srv.hub.Missed(int(group)-1, missed) })
	srv.engines[group] = e
	return machine{e}
}

// die ends the process because it could no longer keep its word. It does so at
// once: closing things in order could hang on the very disk that is at fault.
func (srv *server) die(err error) {
	fmt.Fprintln(os.Stderr, "coordd:", err)
	os.Exit(exitFailure)
}

// waitingRoom is what the blocker needs of the node.
func (srv *server) waitingRoom() block.Node {
	groups := make([]block.Group, srv.node.Groups())
	for i := range groups {
		groups[i] = block.Group{Log: srv.node.Group(uint32(i + 1)), Engine: srv.engines[i+1]}
	}
	return block.Node{
		ID: srv.node.ID(), Start: srv.node.Start(), Groups: groups, RequestTimeout: srv.settings.RequestTimeout,
		Unavailable: raftfsm.ErrUnavailable,
	}
}

// maxCommand is the largest command that clients may send. The log takes some more:
// there it may have words before it, and a name that SUBSCRIBE has given is told in
// one registration with others.
const maxCommand = raftfsm.MaxEntryBytes - 2<<20

func (srv *server) sessionConfig() session.Config {
	s := srv.settings
	groups := make([]session.Group, srv.groups)
	for i := range groups {
		groups[i] = session.Group{Log: srv.node.Group(uint32(i + 1)), Engine: srv.engines[i+1]}
	}
	return session.Config{
		Redirect: srv.redirect(),
		Table:    srv.table, Clients: srv.clients, Groups: groups,
		Owner:          srv.owner,
		Leave:          srv.leave,
		Tracker:        srv.tracker,
		Ahead:          srv.hub.Ahead,
		Delivered:      srv.hub.Delivered,
		Blocker:        srv.blocker,
		Observer:       srv.observed,
		Pauses:         srv.pauses,
		Looping:        raftfsm.Looping,
		Unavailable:    raftfsm.ErrUnavailable,
		RequestTimeout: s.RequestTimeout,
		MaxCommand:     maxCommand,
		Users:          srv.users,
		Abreast:        srv.abreast,
		Protected:      srv.protected,
		Full:           srv.room.Full,
		Ready:          func() bool { return true },

		RequireFeatureVersion: srv.requireFeatureVersion,
	}
}

// requireFeatureVersion returns why the cluster has not reached a feature version, or nil.
func (srv *server) requireFeatureVersion(v int) error {
	if srv.node.FeatureVersion() >= v {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), srv.settings.RequestTimeout)
	defer cancel()
	return srv.node.RequireFeatureVersion(ctx, v)
}
