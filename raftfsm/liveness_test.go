package raftfsm

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/testing/simnet"
	"coordd/raftfsm/internal/cluster"
)

const (
	livenessBound = 30 * time.Second // from healing a majority until the group serves everywhere
	requestBound  = 5 * time.Second  // for an operator's or the writer's request
	maxSimHosts   = 6
)

// TestLiveness runs seeded histories of faults, heals only a majority of one group's voters, and
// requires that the group serves. A seed fixes the history, but not raft's timers or the order of
// goroutines. COORDD_LIVENESS_SEEDS sets the number of seeds.
//
// Whole nodes run under testing/synctest, with real files and a simulated network, disk latency and clock.
//
//  1. Under writes, it runs 3 to 10 events: crashes, power cuts, shutdowns, partitions, one-way firewalls,
//     joins, removals, drains, transfers, snapshots and replica moves. Links take up to 100 ms each way, and
//     syncs up to 300 ms. A node may also lose its large packets or be starved of CPU. In one history of
//     four, the nodes differ in read mode, timeouts and snapshot interval.
//  2. It heals a majority of the newest committed configuration, and of the next one if a change is under
//     way. The other nodes keep their faults, and usually get another. If a node fails just after it answered
//     the leader's probe, the resulting change counts as under way.
//  3. Within 30 s the group must have a leader. Every member connected to it must write, read and hold each
//     acknowledged write once. The check is repeated 3 s later.
func TestLiveness(t *testing.T) {
	seeds := 25
	if text := os.Getenv("COORDD_LIVENESS_SEEDS"); text != "" {
		var err error
		if seeds, err = strconv.Atoi(text); err != nil {
			t.Fatal(err)
		}
	}
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(seed, 0))
			groups, snapshotEntries := pick(rng, 1, 1, 2), pick[int64](rng, 50, 16384)
			configure := func(c *Config) {
				c.Groups, c.SnapshotEntries = groups, snapshotEntries
				if seed%4 == 3 { // each node has settings of its own
					c.Reads, c.SnapshotEntries = pick(rng, ReadQuorum, ReadLease, ReadStale), pick[int64](rng, 50, 16384)
					c.HeartbeatTimeout *= pick[time.Duration](rng, 1, 1, 2)
				}
			}
			simulate(t, pick(rng, 3, 3, 3, 5), configure, func(s *sim) {
				h := &history{sim: s, rng: rng, group: uint32(1 + rng.IntN(groups)), latest: map[*simHost]config{}}
				h.run()
				healed := h.healMajority()
				h.addFaults(h.others(healed...))
				h.coverPendingChange(healed)
				h.requireService()
				time.Sleep(3 * time.Second) // a node that cannot keep up falls behind
				h.requireService()
			})
		})
	}
}

func pick[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

// history is one run of TestLiveness.
type history struct {
	*sim
	rng   *rand.Rand
	group uint32 // the one that is checked

	firewalled bool                // some host has been, or has lost its large packets
	committed  config              // the newest that any node has applied
	latest     map[*simHost]config // in each node's log, when it was last up

	writeInterval time.Duration
	latencyBound  time.Duration // for a request to a group that serves
	decisionTime  time.Duration // from a node's reply to a probe until the leader's log has the change
	via           atomic.Pointer[simHost]
	acked         sync.Map // of words
}

// config is a configuration entry.
type config struct {
	index  uint64
	voters []string
}

func (h *history) run() {
	h.chooseHardware()
	h.via.Store(h.hosts[0])
	h.background.Go(h.writeWords)
	events := []func(*simHost){
		h.crash, h.crash, h.powerOff, h.shutDown, h.restart, h.restart, h.isolate, h.cutLink, h.firewall, h.reconnect,
		h.join, h.growWithout, h.growWithout, h.remove, h.remove, h.drain, h.undrain, h.snapshot, h.moveReplicas, h.transfer,
		h.dropLargePackets, h.starve,
	}
	for range 3 + h.rng.IntN(8) {
		h.noteConfigs()
		pick(h.rng, events...)(pick(h.rng, h.hosts...))
		time.Sleep(pick[time.Duration](h.rng, 2, 30, 300, 1500, 1500, 3000) * time.Millisecond)
		h.via.Store(cmp.Or(h.leading(h.group), pick(h.rng, h.hosts...)))
	}
}

// chooseHardware draws from one rack with SSDs, several zones, slow volumes, and a distant node.
func (h *history) chooseHardware() {
	h.writeInterval, h.latencyBound, h.decisionTime = 100*time.Millisecond, time.Second, 120*time.Millisecond
	profile := pick(h.rng, "rack", "rack", "zones", "zones", "slow disks", "distant node")
	h.logf("hardware: %s", profile)
	for _, host := range h.hosts {
		switch profile {
		case "zones":
			h.net.SetLink(host.addr, simnet.Link{Delay: pick[time.Duration](h.rng, 1, 5, 20) * time.Millisecond})
			host.setSyncTime(pick[time.Duration](h.rng, 1, 5, 30) * time.Millisecond)
		case "slow disks":
			host.setSyncTime(pick[time.Duration](h.rng, 150, 150, 300) * time.Millisecond)
			h.latencyBound, h.decisionTime = 3*time.Second, 620*time.Millisecond // behind a sync in progress
		}
	}
	if profile == "distant node" {
		h.net.SetLink(pick(h.rng, h.hosts...).addr, simnet.Link{Delay: 100 * time.Millisecond})
		h.writeInterval = 7 * time.Millisecond
	}
}

func (h *history) writeWords() {
	for i := 0; h.ctx.Err() == nil; i++ {
		h.background.Go(func() {
			if word := strconv.Itoa(i); h.via.Load().write(h.group, "k "+word, requestBound) {
				h.acked.Store(word, true)
			}
		})
		time.Sleep(h.writeInterval)
	}
}

func (h *history) crash(host *simHost) {
	h.logf("crash %v", host)
	host.kill()
}

func (h *history) powerOff(host *simHost) {
	h.isolate(host)
	h.crash(host)
}

func (h *history) shutDown(host *simHost) {
	h.logf("shut down %v", host)
	host.stop()
}

func (h *history) restart(host *simHost) {
	h.crash(host)
	h.logf("start %v", host)
	host.start()
}

func (h *history) isolate(host *simHost) {
	h.logf("isolate %v", host)
	host.setIsolated(true)
}

func (h *history) cutLink(host *simHost) {
	other := pick(h.rng, h.others(host)...)
	h.logf("cut %v from %v", host, other)
	h.net.SetCut(host.addr, other.addr, true)
}

// firewall leaves the host's outbound connections alone.
func (h *history) firewall(host *simHost) {
	h.logf("refuse connections to %v", host)
	host.refuseInbound()
	h.firewalled = true
}

func (h *history) dropLargePackets(host *simHost) {
	h.logf("drop the large packets of %v", host)
	host.setMTU(1400)
	h.firewalled = true
}

func (h *history) starve(host *simHost) {
	h.logf("starve %v", host)
	host.setStarved(true)
}

func (h *history) reconnect(host *simHost) {
	h.logf("reconnect %v", host)
	for _, other := range h.others(host) {
		h.net.SetCut(host.addr, other.addr, false)
		h.net.SetRefused(other.addr, host.addr, false)
	}
}

func (h *history) join(*simHost) {
	if len(h.hosts) < maxSimHosts {
		host := h.newHost()
		h.logf("join %v", host)
		host.start()
	}
}

// growWithout adds two nodes while one is down.
func (h *history) growWithout(host *simHost) {
	h.crash(host)
	h.join(nil)
	h.join(nil)
	time.Sleep(2 * time.Second)
}

// operate runs an operator's request in the background, through some node. It may fail.
func (h *history) operate(what string, request func(ctx context.Context, n *Node) error) {
	via := pick(h.rng, h.hosts...)
	n := cmp.Or(h.leading(MetaGroup), via).node.Load()
	if n == nil {
		return
	}
	h.logf("%s", what)
	h.background.Go(func() {
		ctx, cancel := context.WithTimeout(h.ctx, requestBound)
		defer cancel()
		h.logf("%s: %v", what, request(ctx, n))
	})
}

func (h *history) remove(host *simHost) {
	h.operate("remove "+host.id, func(ctx context.Context, n *Node) error { return n.admin.RequestRemoval(ctx, host.id) })
}

func (h *history) drain(host *simHost) {
	h.operate("drain "+host.id, func(ctx context.Context, n *Node) error { return n.Drain(ctx, host.id) })
}

func (h *history) undrain(host *simHost) {
	h.operate("undrain "+host.id, func(ctx context.Context, n *Node) error { return n.Undrain(ctx, host.id) })
}

func (h *history) transfer(*simHost) {
	h.operate("transfer", func(ctx context.Context, n *Node) error { return n.Transfer(ctx, h.group) })
}

func (h *history) snapshot(host *simHost) {
	if g := host.group(h.group); g != nil {
		h.operate("snapshot on "+host.id, func(context.Context, *Node) error { return g.Snapshot() })
	}
}

func (h *history) moveReplicas(*simHost) {
	var ids []string
	for _, i := range h.rng.Perm(len(h.hosts))[:3] {
		ids = append(ids, h.hosts[i].id)
	}
	h.operate(fmt.Sprint("move the group to ", ids), func(ctx context.Context, n *Node) error {
		old, next := n.Placement(), n.Placement()
		next.Replicas[h.group], next.Leaders[h.group] = ids, ids[0]
		_, err := n.SetPlacement(ctx, old, next)
		return err
	})
}

// noteConfigs reads the configurations of the running nodes.
func (h *history) noteConfigs() {
	synctest.Wait()
	for _, host := range h.hosts {
		if g := host.group(h.group); g != nil {
			last, _ := g.replica.Log.LastIndex()
			h.latest[host] = configAt(g, last)
			if c := configAt(g, g.replica.Raft.CommitIndex()); c.index > h.committed.index {
				h.committed = c
			}
		}
	}
}

// configAt returns the configuration that is in force at an index of a replica's log.
func configAt(g *Group, index uint64) (c config) {
	var found raft.Configuration
	if snapshots, _ := g.replica.Snapshots.List(); len(snapshots) > 0 {
		c.index, found = snapshots[0].ConfigurationIndex, snapshots[0].Configuration
	}
	for ; index > c.index; index-- {
		var e raft.Log
		if g.replica.Log.GetLog(index, &e) != nil {
			break
		}
		if e.Type == raft.LogConfiguration {
			c.index, found = index, raft.DecodeConfiguration(e.Data)
		}
	}
	for _, s := range found.Servers {
		if s.Suffrage == raft.Voter {
			c.voters = append(c.voters, string(s.ID))
		}
	}
	return c
}

// neededConfigs returns the newest committed configuration and any uncommitted ones. Raft needs a
// majority of each.
func (h *history) neededConfigs() []config {
	h.noteConfigs()
	configs := []config{h.committed}
	for _, host := range h.hosts {
		if c := h.latest[host]; c.index > h.committed.index {
			configs = append(configs, c)
		}
	}
	return configs
}

func (c config) hasMajority(hosts []*simHost) bool {
	voters := slices.DeleteFunc(slices.Clone(hosts), func(h *simHost) bool { return !slices.Contains(c.voters, h.id) })
	return len(voters) > len(c.voters)/2
}

// healMajority restores a majority of each needed configuration. The other hosts keep their faults.
func (h *history) healMajority() (majority []*simHost) {
	configs := h.neededConfigs()
	order := slices.Clone(h.hosts)
	h.rng.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	if h.rng.IntN(2) == 0 { // the nodes that know the least, and those that they know the least of
		oldest := slices.MinFunc(order, func(a, b *simHost) int { return cmp.Compare(h.latest[a].index-1, h.latest[b].index-1) })
		known := func(host *simHost) bool { return host != oldest && slices.Contains(h.latest[oldest].voters, host.id) }
		order = slices.Concat(slices.DeleteFunc(slices.Clone(order), known), order)
	}
	for _, c := range configs {
		for _, host := range order {
			if !c.hasMajority(majority) && slices.Contains(c.voters, host.id) && !slices.Contains(majority, host) {
				majority = append(majority, host)
			}
		}
	}
	h.logf("heal %v of %v", majority, configs)
	for _, a := range majority {
		for _, b := range majority {
			h.net.SetCut(a.addr, b.addr, false)
			h.net.SetRefused(a.addr, b.addr, false)
		}
		a.setMTU(0)
		a.setStarved(false)
		a.start()
	}
	return majority
}

// addFaults gives hosts one more fault each, in most histories.
func (h *history) addFaults(hosts []*simHost) {
	if h.rng.IntN(3) == 0 {
		return
	}
	for _, host := range hosts {
		pick(h.rng, h.crash, h.crash, h.powerOff, h.isolate, h.cutLink, h.firewall, h.dropLargePackets, h.starve)(host)
	}
}

// coverPendingChange heals again if a membership change that was under way now needs other hosts.
// A node can fail after it has answered the leader's probe, and no leader can know that.
func (h *history) coverPendingChange(healed []*simHost) {
	time.Sleep(h.decisionTime)
	if slices.ContainsFunc(h.neededConfigs(), func(c config) bool { return !c.hasMajority(healed) }) {
		h.healMajority()
	}
}

func (h *history) requireService() {
	problem := h.problem()
	for end := time.Now().Add(livenessBound); problem != "" && time.Now().Before(end); problem = h.problem() {
		time.Sleep(250 * time.Millisecond)
		// A leader behind a firewall takes itself for healthy, and can commit a configuration whose
		// majority needs it. The guarantee is about that configuration from then on.
		before := h.committed
		if h.noteConfigs(); h.firewalled && !slices.Equal(h.committed.voters, before.voters) {
			h.healMajority()
		}
	}
	if problem == "" {
		return
	}
	for _, host := range h.hosts {
		if g := host.group(h.group); g != nil {
			h.logf("%v: %+v", host, g.Status())
		}
	}
	h.t.Fatalf("group %d after %v: %s", h.group, livenessBound, problem)
}

// problem returns "" if the group has a leader, and every member that is connected to it writes,
// reads, and has each acknowledged write exactly once.
func (h *history) problem() string {
	leader := h.leading(h.group)
	if leader == nil {
		return "no leader"
	}
	h.via.Store(leader)
	servers, serving := leader.group(h.group).replica.Servers(), 0
	for _, host := range h.hosts {
		if host.cancel == nil || !cluster.HasServer(servers, host.id) || !h.net.Connected(leader.addr, host.addr) {
			continue
		}
		var acked []string
		for word := range h.acked.Range {
			acked = append(acked, word.(string))
		}
		if !host.write(h.group, "probe "+strings.Repeat("x", 2000), h.latencyBound) || !host.reads(h.group, h.latencyBound) {
			return fmt.Sprintf("%v does not serve; %v leads", host, leader)
		}
		counts := map[string]int{}
		for _, word := range host.list(h.group, "k") {
			counts[word]++
		}
		for _, word := range acked {
			if counts[word] != 1 {
				h.t.Fatalf("%v has the acknowledged write %s %d times", host, word, counts[word])
			}
		}
		if cluster.HasVoter(servers, host.id) {
			serving++
		}
	}
	if serving <= len(cluster.Voters(servers))/2 {
		return fmt.Sprintf("%v leads, but only %d voters serve", leader, serving)
	}
	return ""
}
