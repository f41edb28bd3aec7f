package session

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/block"
	"coordd/frontend/crossgroup"
	"coordd/frontend/shard"
	"coordd/frontend/testnode"
	"coordd/internal/runaway"
	"coordd/internal/wait"
	"coordd/resp"
)

var (
	errUnavailable = errors.New("no leader")
	errLost        = testnode.ErrLost
)

const testNow = testnode.Epoch

const requestTimeout = 10 * time.Second

// sinceThen is how many ms a node's own clock is ahead of the last entry.
const sinceThen = 100

// rigID is the number of a rig's own connection, apart from those that a
// resp.Server counts from 1.
const rigID = 1000

// memoryWire is a connection without a network.
type memoryWire struct {
	out           []byte
	waiting       int // bytes written since the last flush
	most          int // the most that ever waited
	closing       bool
	authenticated bool
	listens       bool
	gone          chan struct{}
}

func (w *memoryWire) Write(p []byte) {
	w.out = append(w.out, p...)
	w.waiting += len(p)
	w.most = max(w.most, w.waiting)
}
func (w *memoryWire) WriteNoCopy(p []byte)             { w.Write(p) }
func (w *memoryWire) WriteInParts(_ int, write func()) { write() }
func (w *memoryWire) Flush() error                     { w.waiting = 0; return nil }
func (w *memoryWire) CloseAfterFlush()                 { w.closing = true }
func (w *memoryWire) SetAuthenticated(b bool)          { w.authenticated = b }
func (w *memoryWire) SetSubscriber(bool)               {}
func (w *memoryWire) SetListener(b bool)               { w.listens = b }
func (w *memoryWire) Draining() bool                   { return false }
func (w *memoryWire) Gone() <-chan struct{}            { return w.gone }
func (w *memoryWire) MarkInput()                       {}
func (w *memoryWire) InputMarked() bool                { return false }
func (w *memoryWire) MarkedArrivals() resp.Arrivals    { return resp.Arrivals{} }
func (w *memoryWire) Abandoned() bool                  { return wait.IsClosed(w.gone) }
func (w *memoryWire) Retain(int) bool                  { return true }
func (w *memoryWire) ReleaseInput()                    {}

// localCommands stand in for those of frontend/admin.
var localCommands = core.Group{Name: "connection", Specs: []core.Spec{
	{Name: "ping", Arity: -1, Flags: core.Fast | core.AllShards, Traits: trait.WhileSubscribed | trait.FollowsPushes, Since: "1.0.0", Summary: "Answers.", Conn: func(*core.Client, []string) resp.Reply { return resp.Simple("PONG") }},
	{Name: "select", Arity: 2, Flags: core.Fast, Traits: trait.SelectsDB, Since: "1.0.0", Summary: "Turns to a database.", Conn: change(func(s *core.ClientState, arg string) { s.DB = int(arg[0] - '0') })},
	{Name: "proto", Arity: 2, Flags: core.Fast, Since: "1.0.0", Summary: "Chooses the protocol.", Conn: change(func(s *core.ClientState, arg string) { s.Proto = resp.Proto(arg[0] - '0') })},
	{Name: "auth", Arity: 2, Flags: core.NoAuth | core.Loading, Since: "1.0.0", Summary: "Lets anybody in.", Conn: change(func(s *core.ClientState, _ string) { s.Authenticated = true })},
	{Name: "readonly", Arity: 2, Flags: core.Fast, Since: "3.0.0", Summary: "Lets reads be stale.", Conn: change(func(s *core.ClientState, _ string) { s.ReadOnly = true })},
	{Name: "quit", Arity: 2, Flags: core.NoAuth, Traits: trait.NotQueued, Since: "1.0.0", Summary: "Closes the connection.", Conn: change(func(s *core.ClientState, _ string) { s.Closing = true })},
	{Name: "reset", Arity: 1, Traits: trait.NotQueued | trait.Resets, Since: "6.2.0", Summary: "Begins anew.", Conn: func(c *core.Client, _ []string) resp.Reply {
		c.Change(func(s *core.ClientState) { s.Proto = resp.RESP2 })
		return resp.Simple("RESET")
	}},
	{Name: "fails", Arity: 1, Since: "1.0.0", Summary: "Fails.", Conn: func(*core.Client, []string) resp.Reply { return resp.Error("ERR failed") }},
	{Name: "client", Arity: -2, Traits: trait.KeepsCaching, Since: "1.0.0", Summary: "Has subcommands."},
	{Name: "client|id", Arity: 2, Since: "1.0.0", Summary: "Returns the number.", Conn: func(c *core.Client, _ []string) resp.Reply { return resp.Int(int64(c.ID())) }},
}}

func change(f func(s *core.ClientState, arg string)) func(*core.Client, []string) resp.Reply {
	return func(c *core.Client, args []string) resp.Reply {
		c.Change(func(s *core.ClientState) { f(s, args[1]) })
		return resp.OK
	}
}

// rig is a session on a test node.
type rig struct {
	*Session
	handler *Handler
	wire    *memoryWire
	host    *testnode.Node
	logs    []*testnode.Log
	groups  []shard.Group

	coordinator testCoordinator
}

type testCoordinator struct {
	*crossgroup.Coordinator
	ordered bool
}

func (c *testCoordinator) PipelineOrder() bool { return c.ordered }

func newRig(t testing.TB, groups int) *rig {
	t.Helper()
	return newRigOf(t, groups, "")
}

// newRigOf has further commands.
func newRigOf(t testing.TB, groups int, password string, more ...core.Group) *rig {
	t.Helper()
	host := &testnode.Node{}
	host.Password = password
	r := &rig{wire: &memoryWire{gone: make(chan struct{})}, host: host}
	host.Start(testnode.Config{
		Commands: append(more, Transactions(), localCommands), Groups: groups,
		Effects: func(_, _ int, e *commands.Effects) { r.coordinator.Effects(e) },
	})
	r.logs = host.Logs
	for _, log := range r.logs {
		log.Ahead = sinceThen
		r.groups = append(r.groups, testnode.Local(log, log.Replicas[0]))
	}
	r.handler = newHandler(Node{
		Table: host.Table, Clients: NewClients(), Pauses: NewPauses(), Runaways: runaway.NewGuard(),
		Cluster:     testnode.Fixed(r.groups, host.Owner),
		Replication: host, Quorum: host, Topology: host, Ports: host, Users: host, Memory: host,
		Transactions: &r.coordinator, Evictor: noEviction{}, PubSub: noSubscribers{}, Tracker: noTracking{},
		Waiters: testWaiters{}, Scripts: noScripts{}, Observer: unobserved{}, Log: slog.New(slog.DiscardHandler),
		Unavailable: errUnavailable, RequestTimeout: requestTimeout, MaxCommand: 1000,
	})
	r.setCluster(r.handler.node.Cluster)
	r.Session = r.handler.open(r.wire, core.NewClient(core.ClientConfig{
		ID: rigID, Created: time.UnixMilli(testNow), Authenticated: password == "",
		Origin: "start", Push: func(p []byte) { r.wire.out = append(r.wire.out, p...) },
	}))
	return r
}

// setCluster replaces the groups of the sessions and of their coordinator.
func (r *rig) setCluster(cluster shard.Cluster) {
	r.handler.routes.Cluster = cluster
	r.coordinator.Coordinator = crossgroup.New(crossgroup.Config{
		Cluster: cluster, Table: r.host.CommandTable, HasLeader: r.host.HasLeader, Budget: r.host.Budget, MaxStep: 1 << 30,
		RequestTimeout: requestTimeout, Unavailable: errUnavailable, FeatureVersion: r.host.FeatureVersion,
	})
}

// keepCrossSlot makes the connection that of a Redis Cluster client, which gets no transactions across groups.
func (r *rig) keepCrossSlot() {
	r.node.Redirects, r.host.Elsewhere = true, func(uint16) string { return "" }
}

// setLog replaces the log of a group.
func (r *rig) setLog(group int, log testnode.GroupLog) {
	r.groups[group] = testnode.Local(log, r.logs[group].Replicas[0])
}

// setWaiter replaces package block. Every blocking command waits unless its first argument is "now".
func (r *rig) setWaiter(wait func(block.Request) block.Outcome) {
	r.node.Waiters = testWaiters{wait}
}

func (r *rig) owner(key string) int { return r.router.GroupOfKey(key) }

// serve gives the session one pipeline, a command a line, and returns the
// replies as they are on the wire, with "|" for each end of a line.
func (r *rig) serve(pipeline string) string {
	var cmds []resp.Command
	for line := range strings.Lines(pipeline) {
		if args := strings.Fields(line); len(args) > 0 {
			cmds = append(cmds, resp.Command{Args: args})
		}
	}
	r.wire.out = nil
	r.Serve(cmds)
	return strings.ReplaceAll(string(r.wire.out), "\r\n", "|")
}

// expect serves a pipeline and compares the replies.
func (r *rig) expect(t testing.TB, pipeline, want string) {
	t.Helper()
	if got := r.serve(pipeline); got != want {
		t.Errorf("%q:\n got %s\nwant %s", pipeline, got, want)
	}
}
