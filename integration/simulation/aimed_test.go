package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testhook"
	"coordd/internal/testing/short"
)

// aimedRegistryKeys are the changes of the registry, which has no command table.
var aimedRegistryKeys = []string{"node/", "gone/", "drain/", "placement", "meta/"}

func (h *history) aimedNames() []string {
	return slices.Concat(h.sim.InternalCommands(), aimedRegistryKeys)
}

// aimAtRandom waits for one of a few commands, so that frequent ones do not hide the rest.
func (e *episode) aimAtRandom() func() {
	names := e.list("aim")
	if len(names) == 0 {
		names = e.aimedNames()
		e.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		names = names[:len(names)/5]
	}
	return func() { e.aim(names, 4*time.Second, e.duration()) }
}

// aim injects a fault when one of the commands reaches a random stage. It hits the node that proposed
// the command, or the first to reach that stage, which after a commit is the leader.
func (e *episode) aim(names []string, limit, lasts time.Duration) (name string, victim *member) {
	stage, atProposer := testhook.Stage(e.IntN(3)), e.IntN(3) > 0
	var unmark func()
	hit, fired := e.sim.Aim(names, stage, limit, func(hit sim.Hit) bool {
		if atProposer {
			hit.Machine = hit.Proposer
		}
		free := e.filter(func(m *member) bool { return m.Machine == hit.Machine && m.serves })
		if !e.claim(free...) {
			return false
		}
		victim, unmark = free[0], e.hurt(false, free[0])
		_ = victim.SetPaused(true)
		return true
	})
	if !fired {
		return "", nil
	}
	defer unmark()
	e.sim.Logf("aimed: %s of %v is %s in group %d", hit.Name, hit.Proposer, [...]string{"proposed", "committed", "applied"}[stage], hit.Group)
	resumeIsolated := func(m *member) func() {
		defer m.SetPaused(false)
		return e.isolate(m)
	}
	e.last(lasts, []nodeFault{e.kill, e.powerOff, e.pause, resumeIsolated}[e.IntN(4)](victim))
	return hit.Name, victim
}

// aimAtEach goes through episodes, and meanwhile aims a short fault at each of the commands once.
func (h *history) aimAtEach(names []string) {
	if names[0] == "all" {
		names = h.aimedNames()
	}
	for i := 0; i < h.episodes && len(names) > 0 && h.goesOn(); i++ {
		plan, e := h.planEpisode(), h.newEpisode(nil)
		plan.outages = true
		h.runEpisode(plan, func() {
			for len(names) > 0 && h.goesOn() {
				name, victim := e.aim(names, 5*time.Second, e.between(50*time.Millisecond, 500*time.Millisecond))
				if victim != nil {
					h.locked(func() { victim.claimed = false })
					names = slices.DeleteFunc(names, func(n string) bool { return n == name })
				} else if len(h.filter(func(m *member) bool { return m.faults > 0 })) == 0 {
					return
				}
			}
		})
	}
	fmt.Println(missedPrefix + strings.Join(names, ","))
}

// aimedNever lists the internal commands that nothing proposes in a history.
var aimedNever = []string{
	"coordd.after-hold", "coordd.grace", "coordd.renew-at", // apply defers them to the end of a hold
	"coordd.enter",                                              // apply calls it
	"coordd.backlog",                                            // DEBUG FAST-FORWARD
	"coordd.txn-pause",                                          // only stored logs have it
	"coordd.from",                                               // only a script that MONITOR watches from a node without a replica
	"coordd.acl.put", "coordd.config.set", "coordd.shared.seal", // only until the registry has the users, just after the bootstrap
}

// aimedHistories each provoke some of the commands. They take turns until none is left.
var aimedHistories = []struct{ spec, provokes string }{
	{"workloads=scenarios,leases actions=configure", ""},
	{"workloads=moments actions=pause", "coordd.txn-move-stop"},
	{"workloads=across-groups,scenarios actions=reshard,pause", "coordd.txn- coordd.move coordd.slots meta/ placement"},
	{"workloads=renewals actions=slow-command", "coordd.postpone coordd.renew-late"},
	{"workloads=cache actions=failover", "coordd.evict"},
	{"workloads=cache actions=low-disk", "coordd.full coordd.short coordd.pause-repeats"},
	{"workloads=lock-turns,messages actions=isolate", "coordd.forget coordd.rejoin"},
	{"workloads=renewals actions=remove nodes=4 episodes=1", "node/ gone/"},
	{"workloads=renewals actions=drain episodes=1", "drain/"},
}

// aimedHistoryFor returns the index of the history for a command. The first is for all that are not listed.
func aimedHistoryFor(name string) int {
	for i, h := range aimedHistories {
		if slices.ContainsFunc(strings.Fields(h.provokes), func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			return i
		}
	}
	return 0
}

// A new internal command fails this test until some workload or operation provokes it.
func TestFaultAtEveryInternalCommand(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	left, seed := []string{"all"}, uint64(environmentNumber(t, "COORDD_SEED", float64(time.Now().Unix())))
	for range 12 {
		for i, h := range aimedHistories {
			if !slices.ContainsFunc(left, func(name string) bool { return aimedHistoryFor(name) == i }) {
				continue
			}
			seed++
			spec := fmt.Sprintf("seed=%d %s groups=3 sync-ms=1 %s aim-at-each=%s", seed, plainCluster, h.spec, strings.Join(left, ","))
			result := runChild(t, spec, "")
			if result.err != nil {
				t.Fatal(result)
			}
			left = slices.DeleteFunc(strings.Split(result.lines(missedPrefix)[0], ","), func(name string) bool { return name == "" || slices.Contains(aimedNever, name) })
			t.Logf("left after %s: %v", h.spec, left)
		}
	}
	if len(left) > 0 {
		t.Errorf("no history proposed %v; add a scenario to integration/internal/load/scenarios.txt", left)
	}
}
