package pubsub

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/machine"
	"coordd/frontend/shard"
	"coordd/frontend/testnode"
	"coordd/internal/testing/testwait"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// rig is a test node with a Hub for each replica. Named connections go to the hubs in turn.
type rig struct {
	testnode.Node
	nodes  []*node
	conns  map[string]*conn
	dialed atomic.Uint64 // connections so far
	t      testing.TB
}

// node is one hub over its own copies of all groups.
type node struct {
	hub     *Hub
	table   *commands.Table
	engines []*commands.Engine
	cluster Cluster
}

// conn is a client of one hub.
type conn struct {
	*testnode.Conn
	node   *node
	number uint64 // of commands so far
}

const ownChannel = "+switch-master"

func newRig(t testing.TB, nodes, groups int) *rig {
	t.Helper()
	return newRigWithin(t, nodes, groups, time.Minute)
}

// newRigWithin makes a rig whose requests may take so long.
func newRigWithin(t testing.TB, nodes, groups int, timeout time.Duration) *rig {
	t.Helper()
	r := &rig{t: t, conns: map[string]*conn{}}
	for range nodes {
		hub := newTestHub(t, timeout)
		r.nodes = append(r.nodes, &node{hub: hub, table: tableWith(hub, groups)})
	}
	r.Start(testnode.Config{
		Commands: r.nodes[0].hub.Groups(), Groups: groups, Replicas: nodes,
		Effects: func(group, replica int, e *commands.Effects) { r.nodes[replica].hub.Effects(group, e) },
	})
	for i, n := range r.nodes {
		var logs []shard.Group
		for _, l := range r.Logs {
			n.engines = append(n.engines, l.Replicas[i])
			logs = append(logs, testnode.Local(l, nil))
		}
		n.cluster = Cluster{Origin: fmt.Sprint("node", i), Start: 1, Cluster: testnode.Fixed(logs, r.Owner)}
		n.hub.Start(n.cluster)
		t.Cleanup(func() { n.hub.Close() })
	}
	return r
}

// tableWith returns the command table of a node with a hub.
func tableWith(hub *Hub, groups int) *commands.Table {
	return machine.New(func() ring.Ring { return ring.New(groups) }, machine.Config{Commands: hub.Groups()}).Table()
}

func newTestHub(t testing.TB, timeout time.Duration) *Hub {
	t.Helper()
	hub, err := NewHub(Config{Own: func(c string) bool { return c == ownChannel }, RequestTimeout: timeout})
	if err != nil {
		t.Fatal(err)
	}
	return hub
}

// restart is what is left of a node after its process has died and come back:
// the state, and nothing else.
func (r *rig) restart(t testing.TB, i int) {
	t.Helper()
	n := r.nodes[i]
	n.hub.Close()
	hub := newTestHub(t, n.hub.cfg.RequestTimeout)
	unlock := r.lockLogs()
	n.hub = hub
	unlock()
	n.table = tableWith(hub, len(r.Logs))
	n.cluster.Start++
	hub.Start(n.cluster)
}

func (r *rig) owner(name string) int { return r.Owner(ring.SlotOf(name)) }

// setOffline makes proposals fail, or succeed again.
func (r *rig) setOffline(yes bool) {
	defer r.lockLogs()()
	for _, l := range r.Logs {
		l.FailWrites = nil
		if yes {
			l.FailWrites = errors.New("no leader")
		}
	}
}

// lockLogs stops all groups from applying entries.
func (r *rig) lockLogs() (unlock func()) {
	for _, l := range r.Logs {
		l.Lock()
	}
	return func() {
		for _, l := range r.Logs {
			l.Unlock()
		}
	}
}

// listen has keyspace events published.
func (r *rig) listen(classes core.EventClass) {
	for _, n := range r.nodes {
		n.hub.SetEvents(classes)
		for _, e := range n.engines {
			e.Listen(classes)
		}
	}
}

// Reset implements transcript.Player.
func (r *rig) Reset() error {
	for name, c := range r.conns {
		c.node.hub.Leave(c.Client, true)
		delete(r.conns, name)
	}
	for g := range r.Logs {
		r.Logs[g].Apply(0, []string{"flushall"})
	}
	r.await(func() bool { return len(r.registered()) == 0 })
	return nil
}

// await polls ok, each time after all messages have been delivered.
func (r *rig) await(ok func() bool) {
	r.t.Helper()
	defer func() {
		if r.t.Failed() {
			r.t.Logf("registered: %q", r.registered())
		}
	}()
	testwait.Until(r.t, "the hubs reach the expected state", func() bool {
		r.delivered()
		return ok()
	})
}

// registered is what all groups know of subscribers, as "group: kind name count".
func (r *rig) registered() []string {
	defer r.lockLogs()()
	var all []string
	for g := range r.Logs {
		r.nodes[0].engines[g].Inspect(0, func(tx *store.Tx) {
			for _, letter := range []string{"c", "p", "s"} {
				must(tx.On(store.System).Hash("subscribers." + letter)).Each(func(name, count string) bool {
					all = append(all, fmt.Sprintf("%d: %s %s %s", g, letter, name, count))
					return true
				})
			}
		})
	}
	slices.Sort(all)
	return all
}

// knows tells whether a group has heard of this start of a node.
func (r *rig) knows(group int, n *node) (known bool) {
	defer r.lockLogs()()
	n.engines[group].Inspect(0, func(tx *store.Tx) {
		start, _, _ := tx.On(store.System).Get("subscribers.start." + n.cluster.Origin)
		known = start == fmt.Sprint(n.cluster.Start)
	})
	return known
}

// open returns the connection of that name, opened on the next node if need be.
func (r *rig) open(name string, proto resp.Proto) *conn {
	key := fmt.Sprint(name, proto)
	if c := r.conns[key]; c != nil {
		return c
	}
	c := r.dial(len(r.conns)%len(r.nodes), proto)
	r.conns[key] = c
	return c
}

// dial opens a connection to a node.
func (r *rig) dial(i int, proto resp.Proto) *conn {
	cfg := core.ClientConfig{ID: r.dialed.Add(1), Origin: "test", Authenticated: true}
	return &conn{Conn: testnode.NewConn(cfg, proto), node: r.nodes[i]}
}

// Do implements transcript.Player.
func (r *rig) Do(name string, proto resp.Proto, args []string) (resp.Reply, error) {
	c := r.open(name, proto)
	r.do(c, args...)
	return r.Next(name, proto)
}

// do runs a command, and leaves its reply for the connection to read.
func (r *rig) do(c *conn, args ...string) {
	reply := r.execute(c, args)
	r.delivered()
	c.Receive(c.Follow(reply.Append(nil, c.Proto()), c.number))
	c.Release()
}

// execute does what a session does.
func (r *rig) execute(c *conn, args []string) resp.Reply {
	c.number++
	spec, refusal := c.node.table.Resolve(args)
	switch {
	case spec == nil:
		return refusal
	case spec.Conn != nil:
		return spec.Conn(c.Client, args)
	}
	group := 0
	for i := range spec.Keys.In(args) {
		group = r.owner(args[i])
	}
	if spec.Flags&core.Write != 0 {
		args = commands.By(c.Author(c.number), args)
	}
	return r.Logs[group].Apply(c.State().DB, args)
}

// delivered returns when every message is where it should be.
func (r *rig) delivered() {
	for _, n := range r.nodes {
		n.hub.Delivered()
	}
}

// Next implements transcript.Receiver.
func (r *rig) Next(name string, proto resp.Proto) (resp.Reply, error) {
	r.delivered()
	for reply := range r.open(name, proto).Replies {
		return reply, nil
	}
	return resp.Reply{}, errors.New("nothing has come")
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
