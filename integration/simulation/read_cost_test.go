package simulation

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"coordd/internal/health"
	"coordd/ring"
)

const (
	readKey       = "{read}"
	readRoundTrip = 40 * time.Millisecond // between nodes
	readSyncTime  = 40 * time.Millisecond
	readsEach     = 9
	// readOverhead is the part of a round trip or a sync that a read may take beyond those it needs.
	readOverhead = 0.35
	// expiringScript sets keys that expire in turn, one in 5 ms.
	expiringScript = "for i = 1, 400 do redis.call('SET', KEYS[1] .. i, 1, 'PX', 5 * i) end"
)

// checkReadCost requires a GET at any node to take a bounded number of round trips, and no sync.
// The other workloads pause, so simulated time makes both exact.
func (h *history) checkReadCost() {
	defer h.load.HoldRounds()()
	h.load.Hold()
	defer h.load.Release()
	defer h.load.Board.Disturb()()
	h.insist(nil, "SET", readKey, "value")
	h.checkRoundTrips()
	h.checkSyncs()
}

func (h *history) checkRoundTrips() {
	setDelay := func(d time.Duration) {
		for _, a := range h.members() {
			for _, b := range h.filter(func(b *member) bool { return b != a }) {
				h.sim.Net.SetDelay(a.Host(), b.Host(), d)
			}
		}
	}
	group := h.groupOf(readKey)
	setDelay(readRoundTrip / 2)
	defer setDelay(0)
	for m, latency := range h.readLatencies(slices.Repeat(h.members(), 3)...) {
		needed := 2.0 // to the leader, and from there to a majority
		votes := slices.ContainsFunc(group.Replicas, func(r health.Replica) bool { return r.Node == m.id && r.Voter })
		if votes && group.Voters <= 3 {
			needed = 1
		}
		if took := float64(latency) / float64(readRoundTrip); took > needed+readOverhead {
			h.fail("slow reads: at %v, they take %.2f round trips, and need %v", m, took, needed)
		}
	}
}

func (h *history) checkSyncs() {
	for _, m := range h.members() {
		m.SetSyncTime(readSyncTime)
		defer m.SetSyncTime(h.syncTime)
	}
	check := func(when string) {
		for m, latency := range h.readLatencies(h.members()...) {
			if took := float64(latency) / float64(readSyncTime); took > readOverhead {
				h.fail("slow reads: at %v, those %s wait for %.2f syncs", m, when, took)
			}
		}
	}
	check("in an idle cluster")
	h.insist(nil, "EVAL", expiringScript, "1", readKey)
	check("beside expiry")
}

func (h *history) groupOf(key string) (group health.Group) {
	slot := int(ring.SlotOf(key))
	h.await(recoveryLimit, "the group of "+key, func() error {
		report, err := h.members()[0].node.Report()
		for _, group = range report.Groups {
			if slices.ContainsFunc(group.Slots, func(r [2]int) bool { return r[0] <= slot && slot <= r[1] }) {
				return nil
			}
		}
		return fmt.Errorf("none has its slot: %v", err)
	})
	return group
}

// readLatencies has a client read at each of the nodes, all independently, and returns the medians.
func (h *history) readLatencies(nodes ...*member) map[*member]time.Duration {
	samples := map[*member][]time.Duration{}
	var readers sync.WaitGroup
	for _, m := range nodes {
		e := h.newEpisode(nil)
		readers.Go(func() {
			for range readsEach {
				time.Sleep(e.between(0, 2*readRoundTrip))
				began := time.Now()
				h.insist(m, "GET", readKey)
				h.locked(func() { samples[m] = append(samples[m], time.Since(began)) })
			}
		})
	}
	readers.Wait()
	medians := map[*member]time.Duration{}
	for m, latencies := range samples {
		slices.Sort(latencies)
		medians[m] = latencies[len(latencies)/2]
	}
	return medians
}
