package simulation

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"coordd/commands/state/move"
	"coordd/integration/internal/load"
	"coordd/integration/internal/sim"
	"coordd/internal/logcmd"
	"coordd/internal/testing/testrig/cluster"
	"coordd/store"
)

// historyVariable holds the shape of the history that TestHistory runs.
const historyVariable = "COORDD_HISTORY"

// nothingChecked begins the report of a workload that has had no result to check.
const nothingChecked = "nothing checked"

const spareMachines = 3

// TestHistory runs one history. The other tests start it in child processes.
func TestHistory(t *testing.T) {
	spec := os.Getenv(historyVariable)
	if spec == "" {
		t.Skipf("set %s, for example to seed=1", historyVariable)
	}
	s, err := newShape(spec)
	if err == nil {
		err = s.checkThresholds()
	}
	if err != nil {
		t.Fatal(err)
	}
	logging.Disable() // go-redis reports every failed dial
	fmt.Println(s)    // at once, in case the process dies
	sim.Run(t, cluster.Options{Nodes: s.nodes + spareMachines}, func(t *testing.T, c *sim.Cluster) {
		h := &history{shape: s, t: t, sim: c}
		h.run()
	})
}

// A history is a cluster under load that goes through episodes. In each, a few faults and operations
// overlap. Then everything is healed, and the cluster has to recover.
type history struct {
	*shape
	t       *testing.T
	sim     *sim.Cluster
	load    *load.Workload
	tracker *load.Members
	all     []*member

	recoveries sync.WaitGroup
	recovering atomic.Int64
	stopped    atomic.Bool // it has ended, or the cluster is beyond use

	mu             sync.Mutex // guards all below, and the state of the members
	clusterID      string
	failures       []string
	clientFailures int // how many of the clients' failures were found before stopped was set
	featureVersion int
	replicaCount   int
	wrongClocks    bool     // in this episode
	afterEpisode   []func() // run when the cluster has recovered
}

func (h *history) run() {
	h.startCluster()
	defer h.sim.Observe(h.watchRemovals())()
	defer h.finish()
	if h.stopped.Load() {
		return
	}
	h.startClients()
	time.Sleep(time.Second)
	if names := h.list("aim-at-each"); len(names) > 0 {
		h.aimAtEach(names)
	} else {
		h.runEpisodes()
	}
	if h.goesOn() {
		h.runWithoutFaults()
	}
}

func (h *history) runEpisodes() {
	for range h.episodes {
		rate, groups := h.rate(), h.dataGroups()
		h.runEpisode(h.planEpisode())
		if !h.goesOn() {
			return
		}
		h.checkRate(rate, groups)
	}
}

// runWithoutFaults ends a history with a time in which every workload runs, and no fault excuses anything.
func (h *history) runWithoutFaults() {
	time.Sleep(2*time.Second + h.load.ThinkTime)
	if h.has("read-cost") {
		h.checkReadCost()
	}
}

// goesOn is false after a failure, since more would only bury it.
func (h *history) goesOn() bool { return !h.stopped.Load() && len(h.allFailures()) == 0 }

func (h *history) startCluster() {
	var addrs []string
	for i, n := range h.sim.Nodes {
		h.all, addrs = append(h.all, &member{Machine: sim.MachineOf(n), node: n, index: i, used: i < h.nodes}), append(addrs, n.Addr)
	}
	kinds := []load.Kind{}
	switch {
	case h.has("deadlines"):
		kinds = nil // all
	case h.has("keys"):
		kinds = append(load.Lasting(), load.Locks())
	}
	h.load = load.New(h.t, h.seed, kinds, addrs...)
	h.sim.OnFrozenCommand(h.load.Clock.FrozenCommand)
	h.sim.Observe(func(s sim.Step) { h.load.Clock.ApplyingCommand(s.ApplyTime()) })
	h.sim.ObserveState(h.noteState)
	h.tracker = load.NewMembers(h.load.Board, 0)
	h.featureVersion = h.version
	h.setReplicas(h.replicas)
	for _, m := range h.all {
		m.SetSyncTime(h.syncTime)
		m.arrived = h.tracker.Hurt(m.index, true)
	}
	h.addNodes(h.all[:h.nodes], true)
	h.settle()
	h.writeBallast()
}

// noteState tells the checkers of the holds on whole groups and the slot moves, which both delay expiry.
func (h *history) noteState(tx *store.Tx, args []string) {
	clock := h.load.Clock
	switch {
	case strings.HasPrefix(args[0], "coordd.txn-"): // a renewal lifts the hold while it runs
		clock.SetGroupHeld(tx.Slots().Group(), tx.KeyspaceHold().Blocks(false))
	case args[0] == logcmd.Move && args[1] == move.StepBeginIn:
		clock.BeginMove()
	case args[0] == logcmd.Move && args[1] == move.StepActivate:
		clock.EndMove()
	}
}

func (h *history) startClients() {
	w := h.load
	w.StaleReads, w.Evicts = h.reads == "stale", h.evicts()
	w.Dialer = h.dialServing
	w.Pauses = h.has("scenarios")
	w.ShortHistory = h.shortHistory()
	// Most crews have clients for each node, and each replica spends CPU time on their writes.
	w.ThinkTime = time.Duration(len(h.all)*max(3, cmp.Or(h.replicas, h.nodes))) * 20 * time.Millisecond
	w.CheckWith(h.sim.Outside)
	w.OnFault(h.logFailure)
	w.ForShards()
	if w.PerNode = 0; h.has("keys") || h.has("deadlines") {
		w.PerNode = 3
	}
	w.GapDisconnects = func(node int) int { return cluster.GapDisconnects(h.all[node].Log()) }
	w.Begin()
	for _, w := range historyWorkloads() {
		if h.has(w.name) && w.crews != nil {
			h.load.Join(w.crews()...)
		}
	}
}

func (h *history) hasVersion(v int) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.featureVersion >= v
}

// An action is a fault or an operation. plan claims its nodes and returns what carries it out and
// heals it, or nil if it is not possible now.
type action struct {
	name   string
	weight int
	plan   func(e *episode) (run func())
}

// An episode is the context of one action. Each has its own random source, because they run concurrently.
type episode struct {
	*history
	*rand.Rand
	planned []string // the actions before this one
}

func (h *history) newEpisode(planned []string) *episode {
	return &episode{h, rand.New(rand.NewPCG(h.seed, h.rand.Uint64())), planned}
}

// An episodePlan has the actions of one episode.
type episodePlan struct {
	runs    []func()
	outages bool // some may keep a group from serving
}

func (h *history) planEpisode() (plan episodePlan) {
	var planned []string
	add := func(from []action) {
		var bag []action
		for _, a := range from {
			if only := h.list("actions"); !slices.Contains(planned, a.name) && (len(only) == 0 || slices.Contains(only, a.name)) {
				bag = append(bag, slices.Repeat([]action{a}, a.weight)...)
			}
		}
		for _, i := range h.rand.Perm(len(bag)) {
			if run := bag[i].plan(h.newEpisode(planned)); run != nil {
				planned = append(planned, bag[i].name)
				plan.runs = append(plan.runs, run)
				plan.outages = plan.outages || !slices.ContainsFunc(clientFaults(), func(a action) bool { return a.name == bag[i].name })
				return
			}
		}
	}
	operationCount := []int{0, 0, 1, 1, 1, 2}[h.rand.IntN(6)]
	for range operationCount {
		add(operations())
	}
	for range []int{0, 1, 1, 1, 2, 2, 3}[h.rand.IntN(7)] {
		add(faults())
	}
	if len(planned) == 0 {
		add(slices.Concat(faults(), operations()))
	}
	h.sim.Logf("episode: %v", planned)
	return plan
}

// runEpisode starts each action of the plan after a random delay, and the others at once.
func (h *history) runEpisode(plan episodePlan, atOnce ...func()) {
	calm := h.load.Board.Disturb()
	defer calm()
	if plan.outages {
		defer h.load.ProbeOutages()()
	}
	var running sync.WaitGroup
	for _, run := range atOnce {
		running.Go(run)
	}
	for _, run := range plan.runs {
		delay := time.Duration(h.rand.Int64N(int64(1500 * time.Millisecond)))
		running.Go(func() {
			time.Sleep(delay)
			run()
		})
	}
	running.Wait()
	h.settle()
}

func (h *history) logFailure(report string) { h.sim.Logf("FAILURE: %.300s", report) }

// fail records a broken guarantee.
func (h *history) fail(format string, args ...any) {
	report := fmt.Sprintf(format, args...)
	if h.stopped.Load() {
		return
	}
	h.logFailure(report)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.failures = append(h.failures, report)
}

// abort is fail for a cluster that is beyond use. What goes wrong afterwards is not reported.
func (h *history) abort(format string, args ...any) {
	h.fail(format, args...)
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.stopped.Swap(true) {
		h.clientFailures = len(h.load.Faults())
	}
}

func (h *history) allFailures() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	clients := h.load.Faults()
	if h.stopped.Load() {
		clients = clients[:h.clientFailures]
	}
	return slices.Concat(h.failures, clients)
}

func (h *history) finish() {
	if h.goesOn() {
		h.checkData()
	}
	verdict := h.load.Finish()
	for name, count := range verdict.Judged {
		if count == 0 && h.goesOn() {
			h.fail("%s: no %s", nothingChecked, name)
		}
	}
	failures := h.allFailures()
	h.stopped.Store(true)
	h.recoveries.Wait()
	fmt.Printf("checked: %v\nhistory:\n%s", verdict.Judged, h.sim.History())
	for _, f := range failures {
		fmt.Printf("%s%.2000s\n", failurePrefix, f)
		h.t.Fail()
	}
}
