package node

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/script"
	"coordd/commands/script/lua"
	blockstate "coordd/commands/state/block"
	"coordd/frontend/acl"
	"coordd/frontend/block"
	"coordd/frontend/changes"
	"coordd/frontend/crossgroup"
	"coordd/frontend/lease"
	"coordd/frontend/pubsub"
	"coordd/frontend/session"
	"coordd/frontend/shard/shardtest"
	"coordd/internal/features"
	"coordd/raftfsm"
	"coordd/resp"
	"coordd/ring"
)

// simulation is a node's command table and sessions on groups in memory, inside testing/synctest.
type simulation struct {
	*testing.T
	node    *Node
	cluster *shardtest.Cluster
	groups  *shardtest.Node
	port    pipeListener
	stop    func() // leaves only the groups

	mu      sync.Mutex          // guards events and touched
	events  map[string][]string // by key or channel
	touched map[string]bool     // the keys that WATCH and client-side caches take for changed
}

const (
	simulatedEvents = ^core.MissEvents
	simulatedBudget = 1 << 20
)

func newSimulation(t *testing.T, groups int) *simulation {
	n, err := New(mustParse(t, []string{"--dir", t.TempDir()}), Options{})
	if err != nil {
		t.Fatal(err)
	}
	s := &simulation{T: t, node: n, port: make(pipeListener), events: map[string][]string{}, touched: map[string]bool{}}
	n.raft.SetInitialGroups(groups)
	s.cluster = shardtest.New(n.table, groups, s.prepare)
	s.groups = s.cluster.Node(s.deliver, 0, 1, 2, 3) // the other two are remote
	return s
}

// prepare gives each group a token counter and a lease clock that are far from those of the others.
func (s *simulation) prepare(group int, e *commands.Engine) {
	e.KeepCommands()
	e.Wake(blockstate.New(func() *commands.Table { return s.node.table }).Wake)
	e.LimitViews(healthyNode{}.Budget)
	e.Listen(simulatedEvents)
	e.SkipTokens(7_700_000_000 + uint64(group)*1_000_000)
	e.AdjustClocks(int64(group)*10_000, 0)
}

// start does what Node.serve does.
func (s *simulation) start() {
	n, healthy, timeout := s.node, healthyNode{Users: s.node.users}, s.node.settings.RequestTimeout
	cfg := n.transactionConfig()
	cfg.Cluster, cfg.Budget, cfg.FeatureVersion, cfg.HasLeader = s.groups, healthy.Budget, healthy.CommittedFeatureVersion, healthy.HasLeader
	n.transactions = crossgroup.New(cfg)
	n.changes = changes.New(changes.Config{Cluster: s.groups, ClusterID: func() string { return "sweep" }, Sleep: n.blocker.Sleep})
	leader := s.cluster.Node(func(group int, e *commands.Effects) { n.leases.Effects(group, e) }, 0, 1, 2, 3, 4, 5)
	n.leases = lease.NewFollower(lease.FollowerConfig{Cluster: leader, RequestTimeout: timeout, Term: func(int) uint64 { return 1 }})
	n.blocker.Start(block.Node{ID: "node", Start: 1, Cluster: s.groups, RequestTimeout: timeout, Unavailable: raftfsm.ErrUnavailable})
	n.hub.SetEvents(simulatedEvents)
	n.hub.Start(pubsub.Cluster{Origin: "node", Start: 1, Cluster: s.groups})
	for group := range s.cluster.Map().Groups {
		s.groups.Group(group).WantTouched()
		s.cluster.Do(group, core.RequestLimits{Steps: 5_000_000, Budget: simulatedBudget}.Command()...)
		s.cluster.Do(group, script.SetLimits(lua.Limits{Steps: 5_000_000, Bytes: simulatedBudget})...)
	}
	wiring := n.sessionNode()
	wiring.Cluster, wiring.Leases, wiring.Transactions = s.groups, lease.Router{Cluster: s.groups}, orderedCoordinator{n.transactions}
	wiring.Replication, wiring.Topology, wiring.Users, wiring.Memory, wiring.Scripts, wiring.Evictor = healthy, healthy, healthy, healthy, healthy, healthy
	handler, err := session.NewHandler(wiring)
	if err != nil {
		s.Fatal(err)
	}
	server := resp.NewServer(s.port, resp.Limits{}, struct{ resp.Handler }{handler}) // without event loops, which wait in the kernel
	n.background(n.leases.Run, func(context.Context) { _ = server.Serve() })
	s.stop = sync.OnceFunc(func() {
		n.stop(nil)
		server.Close()
		close(s.port)
		n.hub.Close()
		n.blocker.Close()
	})
	s.Cleanup(func() {
		s.stop()
		time.Sleep(time.Minute) // for proposals that nobody waits for
	})
	synctest.Wait()
}

func (s *simulation) deliver(group int, e *commands.Effects) {
	s.node.hub.Effects(group, e)
	s.node.blocker.Observe(group, e)
	s.node.changes.Effects(group, e)
	s.node.transactions.Effects(e)
	s.mu.Lock()
	defer s.mu.Unlock()
	note := func(name string, event ...any) {
		name = strings.Clone(name) // it may alias the entry
		s.events[name] = append(s.events[name], fmt.Sprintf("%.20q", event))
	}
	for _, touch := range e.Touched {
		s.touched[fmt.Sprintf("%.20s in database %d", touch.Key, touch.DB)] = true
	}
	for _, effect := range e.Emitted {
		switch e := effect.(type) {
		case core.Event:
			note(e.Key, fmt.Sprint(e.DB), e.Name)
		case core.SubkeyEvent:
			note(e.Key, fmt.Sprint(e.DB), e.Name, e.Fields)
		case core.Message:
			note(e.Channel, e.Payload)
		}
	}
}

// advance lets time pass. Like a leader, it logs an entry at each deadline.
func (s *simulation) advance(until time.Time) {
	for idle := 0; ; idle++ {
		synctest.Wait()
		next, due := until.UnixMilli(), -1
		for group := range s.cluster.Map().Groups {
			if at := s.cluster.Engine(group).NextDeadline(); at != 0 && at <= next {
				next, due = at, group
			}
		}
		if wait := time.Until(time.UnixMilli(next)); wait > 0 {
			time.Sleep(wait)
			idle = 0
		} else if due < 0 {
			return
		} else if _, err := s.groups.Group(due).Propose(s.Context(), nil); err != nil || idle > 100 {
			s.Fatalf("a deadline of group %d does not expire (error: %v)", due, err)
		}
	}
}

func (s *simulation) owner(key string) int { return s.cluster.Map().Owner(ring.SlotOf(key)) }

// reload replaces an engine's state by its snapshot, whose size it returns.
func (s *simulation) reload(e *commands.Engine) int {
	var snapshot bytes.Buffer
	if _, err := e.Freeze().WriteTo(&snapshot); err != nil {
		s.Fatal(err)
	}
	if err := e.Restore(bytes.NewReader(snapshot.Bytes())); err != nil {
		s.Fatal(err)
	}
	return snapshot.Len()
}

// healthyNode stands in for the parts of a session.Node that need Raft.
type healthyNode struct {
	*acl.Users
	*sessionReplication // for its marks on contexts
}

func (healthyNode) Ready() bool                              { return true }
func (healthyNode) HasLeader(int) bool                       { return true }
func (healthyNode) CommittedFeatureVersion() int             { return features.Latest }
func (healthyNode) RequireFeatureVersion(int) error          { return nil }
func (healthyNode) Batches() bool                            { return true }
func (healthyNode) Redirect(uint16, bool) string             { return "" }
func (healthyNode) ScopeFor(string, bool) core.Scope         { return nil }
func (healthyNode) Confirm(context.Context, int) error       { return nil }
func (healthyNode) Protected() bool                          { return false }
func (healthyNode) Budget() int                              { return simulatedBudget }
func (healthyNode) Full(int) bool                            { return false }
func (healthyNode) Shortage(int) (none core.Shortage)        { return none }
func (healthyNode) LogsShortages() bool                      { return true }
func (healthyNode) Refresh()                                 {}
func (healthyNode) ReadOnlyScript(*core.Spec, []string) bool { return false }
func (healthyNode) Behind() bool                             { return false }
func (healthyNode) Stuck() bool                              { return false }
func (healthyNode) Throttle()                                {}

func (healthyNode) Annotate(_ *commands.Engine, _ int, _ bool, args []string) []string { return args }

type orderedCoordinator struct{ *crossgroup.Coordinator }

func (orderedCoordinator) Enabled() bool       { return true }
func (orderedCoordinator) Confirm() error      { return nil }
func (orderedCoordinator) PipelineOrder() bool { return true }

type pipeListener chan net.Conn

func (l pipeListener) Addr() net.Addr { return &net.UnixAddr{} }
func (l pipeListener) Close() error   { return nil } // its owner closes the channel

func (l pipeListener) Accept() (net.Conn, error) {
	if c, open := <-l; open {
		return c, nil
	}
	return nil, net.ErrClosed
}

// pipeClient reads replies until its connection is closed.
type pipeClient struct {
	net.Conn
	replies chan resp.Reply
}

func (s *simulation) dial(pipeline int) pipeClient {
	near, far := net.Pipe()
	s.port <- far
	c := pipeClient{near, make(chan resp.Reply, pipeline)}
	go func() {
		var unread []byte
		for chunk := make([]byte, 32<<10); ; {
			if reply, n, _ := resp.ParseDeep(unread); n > 0 {
				unread = unread[n:]
				c.replies <- reply
			} else if n, err := c.Read(chunk); err == nil {
				unread = append(unread, chunk[:n]...)
			} else {
				return
			}
		}
	}()
	return c
}

func (s *simulation) write(c pipeClient, calls ...[]string) {
	var request []byte
	for _, args := range calls {
		request = resp.AppendCommand(request, args...)
	}
	if _, err := c.Write(request); err != nil {
		s.Fatal(err)
	}
}
