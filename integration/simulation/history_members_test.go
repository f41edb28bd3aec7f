package simulation

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/features"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

const (
	pollInterval = 200 * time.Millisecond
	// operationLimit bounds a wait that may overlap with faults.
	operationLimit = 3 * time.Minute
)

// A member is a machine of a history. Its node belongs to the cluster at times.
type member struct {
	*sim.Machine
	node  *cluster.Node
	index int

	id      string
	used    bool      // its address is in join lists
	serves  bool      // it is known to be in the cluster, so clients may connect
	claimed bool      // an action has its process
	leaving bool      // an action is removing it
	expects bool      // it is started with bootstrap-expect
	arrived func()    // ends its mark as down; nil while it serves
	removed func()    // ends its mark as removed; nil unless the registry has a tombstone
	whole   time.Time // since when it has had no fault; zero during one
	faults  int
}

// members returns the nodes that clients may use.
func (h *history) members() []*member { return h.filter(func(m *member) bool { return m.serves }) }

func (h *history) filter(keep func(*member) bool) []*member {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(h.all), func(m *member) bool { return !keep(m) })
}

func (h *history) locked(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

// dialServing keeps clients from a new node until it is known to be in the right cluster.
func (h *history) dialServing(ctx context.Context, network, addr string) (net.Conn, error) {
	host, _, _ := strings.Cut(addr, ":")
	if len(h.filter(func(m *member) bool { return !m.serves && strings.HasPrefix(m.node.Addr, host+":") })) > 0 {
		return nil, &net.OpError{Op: "dial", Net: network, Err: errors.New("the node is not in service")}
	}
	return h.sim.DialContext(ctx, network, addr)
}

// claim reserves the processes of all those nodes until the end of the episode at the latest, or of none.
func (h *history) claim(nodes ...*member) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(nodes) == 0 || slices.ContainsFunc(nodes, func(m *member) bool { return m.claimed }) {
		return false
	}
	for _, m := range nodes {
		m.claimed = true
	}
	return true
}

func (h *history) setReplicas(n int) {
	h.locked(func() { h.replicaCount = n })
	h.tracker.SetReplicas(n)
}

// start starts a node with the addresses of all machines in use.
func (h *history) start(m *member) {
	var join []string
	for _, other := range h.filter(func(m *member) bool { return m.used }) {
		join = append(join, other.PeerAddr())
	}
	flags := h.flags(m.index)
	h.locked(func() {
		switch {
		case len(join) == 1:
		case m.expects && h.comeAndGo():
			flags = append(flags, "--join", strings.Join(join, ","), "--bootstrap-expect", "3")
		case m.expects && h.nodes > 1:
			flags = append(flags, "--join", strings.Join(join, ","), "--bootstrap-expect", strconv.Itoa(h.nodes))
		default:
			flags = append(flags, "--join", strings.Join(join, ","))
		}
		if h.featureVersion < features.Latest {
			flags = append(flags, "--max-feature-version", strconv.Itoa(h.featureVersion))
		}
	})
	m.Start(h.t, flags)
}

// addNodes starts nodes on empty disks, and returns when they serve. They count as hurt until the
// episode ends, because they may have no votes yet.
func (h *history) addNodes(nodes []*member, expect bool) {
	for _, m := range nodes {
		h.locked(func() { m.used, m.expects = true, expect })
	}
	var starting sync.WaitGroup
	for _, m := range nodes {
		m.Wipe()
		h.atEnd(h.tracker.Hurt(m.index, false))
		h.tracker.SetMember(m.index, true)
		h.start(m)
		starting.Go(func() { h.admit(m) })
	}
	starting.Wait()
}

func (h *history) admit(m *member) {
	if !h.await(operationLimit, m.Name+" to join", func() error { return m.probe() }) || !h.checkClusterID(m) {
		return
	}
	id, _ := h.insist(m, "CLUSTER", "MYID")
	h.mu.Lock()
	defer h.mu.Unlock()
	m.arrived()
	m.id, m.serves, m.arrived, m.whole = id.Str, true, nil, time.Now()
}

// retire forgets a node that has left the cluster, and has stopped.
func (h *history) retire(m *member) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !m.serves {
		return
	}
	m.arrived = h.tracker.Hurt(m.index, true)
	h.tracker.SetMember(m.index, false)
	if m.removed != nil {
		m.removed()
	}
	m.id, m.used, m.serves, m.leaving, m.removed = "", false, false, false, nil
}

// hurt marks nodes before a fault. After heal, each counts as hurt until it serves again.
func (h *history) hurt(down bool, nodes ...*member) (heal func()) {
	var marks []func()
	for _, m := range nodes {
		marks = append(marks, h.tracker.Hurt(m.index, down))
		h.locked(func() { m.faults, m.whole = m.faults+1, time.Time{} })
	}
	h.excuseClocks()
	return func() {
		for i, m := range nodes {
			h.locked(func() {
				if m.faults--; m.faults == 0 {
					m.whole = time.Now()
				}
			})
			h.recovering.Add(1)
			h.recoveries.Go(func() {
				defer h.recovering.Add(-1)
				defer marks[i]()
				for !h.stopped.Load() && !h.isGone(m) && m.probe() != nil {
					time.Sleep(pollInterval)
				}
			})
		}
	}
}

// hurtAll is hurt for a fault that the clients of any node may notice.
func (h *history) hurtAll() (heal func()) { return h.hurt(false, h.members()...) }

// isGone reports whether a node has left or was removed. One that is still joining is not gone.
func (h *history) isGone(m *member) (gone bool) {
	h.locked(func() { gone = !m.used || m.removed != nil })
	return gone
}

// atEnd runs f when the cluster has recovered from this episode.
func (h *history) atEnd(f func()) { h.locked(func() { h.afterEpisode = append(h.afterEpisode, f) }) }

// probe requires a node to read and write in every group. With stale reads only the writes show that.
func (m *member) probe() error {
	c, err := m.node.Connect()
	if err != nil {
		return fmt.Errorf("%s: %w (exit: %v)", m.Name, err, m.Err())
	}
	defer c.Close()
	c.Timeout = 3 * time.Second
	for _, args := range [][]string{{"DBSIZE"}, {"SCRIPT", "LOAD", "return 'probe'"}} {
		if reply, err := c.Do(args...); err != nil || reply.IsError() {
			return fmt.Errorf("%s: %s: %v%s", m.Name, args[0], err, reply.Str)
		}
	}
	return nil
}

// await polls until f returns nil, and otherwise aborts the history.
func (h *history) await(limit time.Duration, what string, f func() error) bool {
	for end := time.Now().Add(limit); !h.stopped.Load(); time.Sleep(pollInterval) {
		err := f()
		if err == nil {
			return true
		}
		if time.Now().After(end) {
			h.abort("waited %v for %s: %v", limit, what, err)
		}
	}
	return false
}

// insist repeats a command until it succeeds: at one node, or at each member in turn if that is nil.
func (h *history) insist(at *member, args ...string) (reply resp.Reply, ok bool) {
	turn := 0
	ok = h.await(operationLimit, fmt.Sprintf("%.80q", args), func() (err error) {
		m, members := at, h.members()
		if turn++; m == nil {
			m = members[turn%len(members)]
		}
		if reply, err = m.node.Try(args...); reply.IsError() {
			return errors.New(reply.Str)
		}
		return err
	})
	return reply, ok
}
