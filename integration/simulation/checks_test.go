package simulation

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/health"
	"coordd/internal/testhook"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
	"coordd/server"
)

// recoveryLimit is how soon a healed cluster must serve.
const recoveryLimit = 45 * time.Second

// settle requires that every member serves again, and that the cluster comes to rest.
func (h *history) settle() {
	h.await(recoveryLimit, "the healed cluster to serve", func() error {
		h.checkExits()
		if h.recovering.Load() == 0 {
			return nil
		}
		return h.probeAllBut(nil)
	})
	rests := h.await(operationLimit, "the cluster to come to rest", func() error {
		h.checkExits()
		report, err := h.members()[0].node.Report()
		if err != nil {
			return err
		}
		if err := h.atRest(report); err != nil {
			return err
		}
		h.noteLayout(report)
		return nil
	})
	if rests {
		h.awaitTransactions()
	}
	h.await(recoveryLimit, "all nodes to count as recovered", func() error {
		if n := h.recovering.Load(); n > 0 {
			return fmt.Errorf("%d do not", n)
		}
		return nil
	})
	h.mu.Lock()
	pending := h.afterEpisode
	h.afterEpisode, h.wrongClocks = nil, false
	for _, m := range h.all {
		m.claimed, m.leaving = false, false
	}
	h.mu.Unlock()
	for _, f := range pending {
		f()
	}
	h.sim.Logf("recovered, with %d nodes", len(h.members()))
}

// awaitTransactions returns when recovery has settled those that a fault has interrupted. Until then the outage
// goes on. A script that lists keys waits for all earlier ones, whatever they hold or wait for.
func (h *history) awaitTransactions() {
	h.insist(nil, "EVAL_RO", "return redis.call('DBSIZE')", "0")
}

// noteLayout tells the checkers which rules apply to a cluster that is at rest.
func (h *history) noteLayout(r health.Report) {
	withSlots := slices.DeleteFunc(slices.Clone(r.Groups), func(g health.Group) bool { return g.SlotCount() == 0 })
	h.load.Layout.SetSeveralGroups(len(withSlots) > 1)
	h.load.Layout.SetResharding(false)
}

// checkServiceWithout requires a majority to serve while the other nodes are away.
func (h *history) checkServiceWithout(away []*member) {
	h.await(recoveryLimit, fmt.Sprint("the majority to serve without ", away), func() error { return h.probeAllBut(away) })
}

func (h *history) probeAllBut(away []*member) error {
	for _, m := range h.members() {
		if slices.Contains(away, m) {
			continue
		}
		if err := m.probe(); err != nil {
			return err
		}
	}
	return nil
}

func (h *history) atRest(r health.Report) error {
	members := len(h.members())
	voters, version := members, 0
	h.locked(func() {
		if version = h.featureVersion; h.replicaCount > 0 {
			voters = min(members, h.replicaCount)
		}
	})
	if r.State != health.Healthy || r.Rebalancing || r.Reshard != nil || len(r.Nodes) != members || r.FeatureVersion != version ||
		len(h.filter(func(m *member) bool { return m.removed != nil })) > 0 {
		return fmt.Errorf("%s with %d of %d nodes at feature version %d, rebalancing: %v, reshard: %+v, problems: %q",
			r.State, len(r.Nodes), members, r.FeatureVersion, r.Rebalancing, r.Reshard, r.Problems)
	}
	for _, g := range r.Groups {
		if g.SlotCount() > 0 && (g.Voters != voters || len(g.Replicas) != voters) {
			return fmt.Errorf("group %d has %d replicas, of which %d vote, instead of %d", g.ID, len(g.Replicas), g.Voters, voters)
		}
	}
	return h.allAtVersion(version)
}

// allAtVersion asks every member, since each reports the feature version only of the groups that it hosts.
func (h *history) allAtVersion(version int) error {
	for _, m := range h.members() {
		if active, _, err := m.node.FeatureVersion(); err != nil || active != version {
			return fmt.Errorf("%v is at feature version %d instead of %d: %v", m, active, version, err)
		}
	}
	return nil
}

// checkExits allows a member to stop by itself only once it has been removed.
func (h *history) checkExits() {
	for _, m := range h.members() {
		switch err := m.Err(); {
		case m.Running():
		case h.isGone(m) && (err == nil || errors.Is(err, server.ErrRemoved) || strings.Contains(err.Error(), "was removed")):
			h.retire(m)
		default:
			h.abort("%s has stopped by itself: %v", m.Name, err)
		}
	}
}

// checkClusterID requires all nodes that ever serve to be in one cluster.
func (h *history) checkClusterID(m *member) bool {
	var report health.Report
	if !h.await(operationLimit, "the status of "+m.Name, func() (err error) { report, err = m.node.Report(); return err }) {
		return false
	}
	var first string
	h.locked(func() {
		if h.clusterID == "" {
			h.clusterID = report.ClusterID
		}
		first = h.clusterID
	})
	if report.ClusterID != first {
		h.abort("two clusters: %s serves cluster %s, and the others %s", m.Name, report.ClusterID, first)
	}
	return report.ClusterID == first
}

// returnGrace is how long after its return a node may still be removed, by a decision that was under way.
const returnGrace = 300 * time.Millisecond

// watchRemovals follows the tombstones in the registry. Unless the history has asked for one, its node
// must have been unreachable when it was proposed.
func (h *history) watchRemovals() func(sim.Step) {
	var once sync.Map // by node ID
	return func(s sim.Step) {
		if s.Group != 0 || !s.Is("gone/") {
			return
		}
		for _, m := range h.filter(func(m *member) bool { return m.serves && bytes.Contains(s.Command, []byte("gone/"+m.id)) }) {
			var reachable time.Duration
			h.locked(func() {
				if s.Stage == testhook.Committed && m.removed == nil {
					m.removed = h.tracker.Hurt(m.index, true)
				}
				if !m.leaving && !m.whole.IsZero() {
					reachable = time.Since(m.whole)
				}
			})
			if _, seen := once.LoadOrStore(string(s.Command), true); !seen && reachable > returnGrace {
				h.fail("live node removed: %s has had no fault for %v", m.Name, reachable)
			}
		}
	}
}

// checkFreshRead writes at another node, calls written, and requires a read at m to show the write or to fail.
func (e *episode) checkFreshRead(m *member, written func()) {
	others, key := e.filter(func(other *member) bool { return other.serves && other != m }), fmt.Sprint("fresh:", e.Uint64())
	if len(others) == 0 || e.reads == "stale" {
		return
	}
	e.recoveries.Go(func() {
		if reply, err := others[0].node.Try("SET", key, "1"); err != nil || reply.IsError() {
			return
		}
		written()
		if reply, err := m.node.Try("GET", key); err != nil || reply.Kind != resp.NullKind {
			return
		}
		if e.has("cache") || e.has("memory") { // they evict any key
			if reply, err := others[0].node.Try("GET", key); err != nil || reply.Str != "1" {
				e.sim.Logf("%s may have been evicted: %v does not show it either", key, others[0])
				return
			}
		}
		e.fail("stale read: %v misses a write that %v has acknowledged", m, others[0])
	})
}

const outageLockTTL = 7 * time.Second

// holdLockThrough takes a lock before an outage that is longer than its TTL. Afterwards it must still be held.
func (e *episode) holdLockThrough(outage time.Duration) (check func()) {
	lock, began := []string{"LOCK", fmt.Sprint("outage:", e.Uint64()), "owner", fmt.Sprint(outageLockTTL.Milliseconds())}, time.Now()
	token, _ := e.insist(nil, lock...)
	return func() {
		again, _ := e.insist(nil, lock...)
		if uptime := time.Since(began) - outage; uptime < outageLockTTL-1500*time.Millisecond && again.Int != token.Int {
			e.fail("lost lock: an outage of %v counted against a TTL of %v, beside at most %v with a leader", outage, outageLockTTL, uptime)
		}
	}
}

// rateWindow is long enough to even out the clients' pauses.
const rateWindow = 2 * time.Second

// rate returns how many requests are answered in a rateWindow.
func (h *history) rate() (answered int64) {
	for _, sign := range []int64{-1, 1} {
		for i := range h.all {
			answered += sign * h.load.Done(i)
		}
		if sign < 0 {
			time.Sleep(rateWindow)
		}
	}
	return answered
}

// checkRate requires the clients to be served at half of an earlier rate again. Those of a workload
// that sends few requests wait mostly for their own timers.
// Commands across groups are slower, so a rate counts as collapsed only with the earlier number of groups.
func (h *history) checkRate(before int64, groups int) {
	if before < 100 {
		return
	}
	rates, reached := h.awaitHalfOf(before)
	if !reached && h.dataGroups() != groups {
		h.sim.Logf("reshard: back to %d groups, after the rates %v", groups, rates)
		h.load.Layout.SetSeveralGroups(true)
		h.load.Layout.SetResharding(true)
		h.insist(nil, "CLUSTER", "RESHARD", "START", strconv.Itoa(groups))
		h.settle()
		rates, reached = h.awaitHalfOf(before)
	}
	if !reached {
		h.abort("collapsed rate: %d requests in %v before the episode, and then %v", before, rateWindow, rates)
	}
}

func (h *history) awaitHalfOf(before int64) (rates []int64, reached bool) {
	for range 10 {
		rate := h.rate()
		rates = append(rates, rate)
		if 2*rate >= before {
			return rates, true
		}
	}
	return rates, false
}

func (h *history) dataGroups() (groups int) {
	h.await(operationLimit, "the number of groups", func() error {
		report, err := h.members()[0].node.Report()
		groups = len(report.Groups) - 1
		return err
	})
	return groups
}

// ballast never changes. It gives snapshots and slot moves some weight.
var ballast = cluster.Dataset{Prefix: "ballast", Keys: 64}

const ballastRepeats = 40

func ballastEntry(i int) (key, value string) {
	return ballast.Key(i), strings.Repeat(ballast.Value(i), ballastRepeats)
}

func (h *history) writeBallast() {
	for i := 0; i < ballast.Keys && !h.stopped.Load(); i++ {
		key, value := ballastEntry(i)
		h.insist(nil, "SET", key, value)
	}
}

func (h *history) checkBallast(at *member) {
	for i := 0; i < ballast.Keys && !h.evicts(); i++ {
		key, value := ballastEntry(i)
		if reply, ok := h.insist(at, "SET", key, value, "GET"); ok && reply.Str != value { // a write, for stale reads
			h.fail("lost write: %s has %d of its %d bytes", key, len(reply.Str), len(value))
			return
		}
	}
}

// idleTime is longer than the silence after which a node sends its leader nothing more.
const idleTime = 4 * time.Second

// checkWritesAfterIdling finds what a fault has left behind and steady traffic has hidden.
func (h *history) checkWritesAfterIdling() {
	time.Sleep(idleTime)
	for _, m := range h.members() {
		for _, key := range keysOfGroups(6) {
			if reply, err := m.node.Try("DEL", key); err != nil || reply.IsError() {
				h.fail("after idling: DEL %s at %v: %v%s", key, m, err, reply.Str)
			}
		}
	}
}

// checkData requires the ballast to be whole, the replicas of each group to be equal, and an idle cluster to serve.
func (h *history) checkData() {
	h.checkBallast(nil)
	h.load.Hold()
	defer h.load.Release()
	h.checkWritesAfterIdling()
	h.await(recoveryLimit, "equal replicas", func() error {
		members := h.members()
		report, err := members[0].node.Report()
		for _, g := range report.Groups[min(1, len(report.Groups)):] {
			var states []string
			for _, r := range g.Replicas {
				if i := slices.IndexFunc(members, func(m *member) bool { return m.id == r.Node }); i >= 0 && err == nil {
					state, failed := members[i].node.Raft(g.ID)
					states, err = append(states, fmt.Sprint(state.Applied, " ", state.StateHash)), failed
				}
			}
			if len(slices.Compact(slices.Clone(states))) > 1 {
				return fmt.Errorf("group %d has the indexes and state hashes %q", g.ID, states)
			}
		}
		return err
	})
}
