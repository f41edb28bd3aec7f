package peerstatus

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands/core"
	"coordd/internal/wait"
	"coordd/raftfsm"
)

// node is an Exchange with one peer, whose ID is "peer".
type node struct {
	*Exchange
	least atomic.Int64

	mu      sync.Mutex // guards all below
	status  Status
	remote  map[string]raftfsm.QueryHandler
	removed bool
	sent    []string
}

func newNode(s Status) *node {
	n := &node{status: s}
	n.Exchange = New(Config{
		Raft: n, RunID: "run", Ports: s.Ports, OnBudget: n.least.Store, Leaving: func() bool { return false }, DirectoryLost: func() bool { return false },
		Clients:  func() Clients { return s.Clients },
		Budget:   func() (b int64) { n.locked(func() { b = n.status.Budget }); return b },
		Pressure: func() (p Pressure) { n.locked(func() { p = n.status.Pressure }); return p },
	})
	return n
}

func (n *node) locked(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

func (*node) Placed() bool       { return true }
func (*node) IsDown(string) bool { return false }

func (n *node) Members() []raftfsm.Member {
	if n.removed {
		return nil
	}
	return []raftfsm.Member{{ID: "peer"}}
}

func (n *node) Query(_ context.Context, _ time.Duration, name string, body []byte, skip func(string) bool) []raftfsm.QueryResult {
	if n.removed || skip("peer") {
		return nil
	}
	n.locked(func() { n.sent = append(n.sent, name+" "+string(body)) })
	r := raftfsm.QueryResult{Node: raftfsm.Member{ID: "peer"}, Err: errors.New("no answer")}
	if serve := n.remote[name]; serve != nil {
		r.Reply, r.Err = serve("peer", body)
	}
	return []raftfsm.QueryResult{r}
}

func TestSwapInformsBothSides(t *testing.T) {
	a, b := newNode(Status{Ports: Ports{Main: 1}, Budget: 100}), newNode(Status{Ports: Ports{TLS: 2}, Budget: 200})
	a.remote, b.remote = b.Queries(), a.Queries()
	if a.Swap(t.Context()); a.PeerPorts("peer").TLS != 2 || b.PeerPorts("peer").Main != 1 || b.least.Load() != 100 {
		t.Errorf("a knows %+v, and b knows %+v", a.peers, b.peers)
	}
	b.removed = true
	if b.Swap(t.Context()); b.least.Load() != core.MaxBudget {
		t.Errorf("the budget of a removed node still counts: %d", b.least.Load())
	}
}

func TestPressureLastsWhileItIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newNode(Status{Budget: core.MaxBudget}), newNode(Status{})
		a.remote = b.Queries()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		var activity wait.Activity
		go a.Run(ctx, &activity)
		time.Sleep(time.Minute)
		synctest.Wait() // the tick at this instant must not be what finds the pressure
		a.locked(func() {
			if len(a.sent) != 1 {
				t.Errorf("a node with nothing to report sent %q", a.sent)
			}
			a.status.Pressure.Full = 4
		})
		activity.Notify() // as the write that fills a node does
		for _, pause := range []time.Duration{2 * placedCheck, 2 * pressureExpiry} {
			time.Sleep(pause)
			if b.sample(); !slices.Equal(b.PeerPressure(), []Pressure{{Full: 4}}) {
				t.Errorf("after %v: %+v", pause, b.PeerPressure())
			}
		}
		stop()
		time.Sleep(pressureExpiry + time.Second)
		if b.sample(); len(b.PeerPressure()) > 0 {
			t.Error("the report did not expire")
		}
	})
}

func TestOvertakenStatusIsIgnored(t *testing.T) {
	n := newNode(Status{})
	for _, c := range []struct {
		body string
		want int64
	}{
		{`{"Run":"1","Version":2,"Budget":20}`, 20},
		{`{"Run":"1","Version":1,"Budget":10}`, 20},
		{`{"Run":"2"}`, 20}, // it is still starting
		{`{"Run":"2","Version":1,"Budget":30}`, 30},
	} {
		if _, err := n.serve("peer", []byte(c.body)); err != nil || n.least.Load() != c.want {
			t.Errorf("%s: budget %d (%v), want %d", c.body, n.least.Load(), err, c.want)
		}
	}
}
