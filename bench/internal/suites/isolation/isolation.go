// Package isolation makes one client's mistakes against three coordd nodes under a memory cap, and
// against Redis, while a bystander renews a lock and a lease. It fails if coordd harms the bystander.
package isolation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

const method = `Each mistake is made on a follower of three nodes, and on Redis with ` + "`appendonly yes`" + ` if it has the commands. A process that
exceeds the cap, which follows the sizing rule, is killed. A bystander renews a
3 s lock on the leader and a 3 s lease on that follower every second; on Redis both are keys with a TTL. Its latency includes an
unrelated GET at the follower, 20 times a second. Harm is a killed process, an election, or a renewal that is lost or refused.

Peak is the largest RSS of one process. "No reply" means that a connection ended or was silent for 20 s. The nodes share the
cores, so a write that all three execute takes longer than on separate machines.`

const fullCacheMethod = `These use ` + "`allkeys-lru`" + `, under which Redis evicts the bystander's keys. The first is ordinary work: the whole cache is
replaced, and the run fails if coordd refuses anything.`

// Suite returns the benchmark. -short makes only the first selected mistake of each section.
func Suite() runner.Suite {
	return runner.Suite{Name: "isolation", About: "one client's mistakes beside a lock holder, on coordd and Redis", Run: run}
}

func run(b *runner.B) {
	runSection(b, "Isolation", method, mistakes())
	runSection(b, "Isolation beside a full cache", fullCacheMethod, manyClients())
}

func runSection(b *runner.B, title, text string, all []mistake) {
	chosen := slices.DeleteFunc(all, func(m mistake) bool { return !b.Selects(m.name) })
	if len(chosen) == 0 {
		return
	}
	if b.Short {
		chosen = chosen[:1]
	}
	b.Section(title, b.RedisVersion(b.Redis))
	b.Text("%s", text)
	b.Table(7, "mistake | maxmemory, cap (MB) | system | peak MB | bystander's worst latency, s | harm | the offender gets")
	for _, m := range chosen {
		limit := fmt.Sprint(m.maxMemory, "mb")
		b.Part(m.name, func(b *runner.B) {
			cells, harm := measure(b, m, system.Coordd(3, "--maxmemory", limit, "--http-addr", "127.0.0.1:0"))
			b.Row("%s | %d, %.0f | coordd | %s", m.name, m.maxMemory, m.capMB(), cells)
			if harm != "" {
				b.Errorf("%s", harm)
			}
		})
		if !m.worksOnRedis() {
			continue
		}
		b.Part(m.name+", on Redis", func(b *runner.B) {
			cells, _ := measure(b, m, system.Redis(0, "--maxmemory", limit, "--appendfsync", "everysec"))
			b.Row("| | Redis | %s", cells)
		})
	}
}

func (m mistake) worksOnRedis() bool {
	return !slices.ContainsFunc(backlogsWithoutRedis(), func(other mistake) bool { return other.name == m.name })
}

// capMB is the memory that docs/operations/ISOLATION.md asks for.
func (m mistake) capMB() float64 {
	return float64(m.maxMemory*5/2 + 96 + max(0, manyConnections[m.name]-1000)*40/1024)
}

// measure makes a mistake at a follower of a new system, or at Redis.
func measure(b *runner.B, m mistake, setup system.Setup) (cells, harm string) {
	sys := setup.Start(b)
	nodes := sys.ByRole()
	follower := nodes[len(nodes)-1]
	o := &offender{t: b, addr: follower.Addr, leader: nodes[0].Addr, redis: sys.Kind == system.KindRedis, seen: map[string]bool{}}
	if !o.redis {
		o.httpAddr = follower.Setting("http-addr")
	}
	var latency time.Duration
	var harms []string
	term := 0
	peak, killed := enforceCap(sys, m.capMB(), load.While(b, func() {
		if m.prepare != nil {
			m.prepare(o)
			clear(o.seen)
		}
		term = sys.Term()
		bystander := startBystander(o)
		m.make(o)
		latency, harms = bystander.stop()
	}))
	b.Check(b.Context().Err())
	if killed > 0 {
		harms = []string{fmt.Sprintf("%d killed at the cap", killed)}
	} else if sys.Term() != term {
		harms = append(harms, "election")
	}
	if o.restart && !o.redis && killed == 0 {
		if peak = max(peak, slices.Max(stats.Of(nodes, restartPeak))); peak > m.capMB() {
			harms = append(harms, "above the cap after a restart")
		}
	}
	harm = strings.Join(harms, "; ")
	return fmt.Sprintf("%.0f | %.2f | %s | %s", peak, latency.Seconds(), cmp.Or(harm, "none"), o.summary()), harm
}

// enforceCap kills each process that exceeds mb, as a container would, for as long as more holds.
func enforceCap(sys *system.System, mb float64, more load.Limit) (peak float64, killed int) {
	for last := false; !last; time.Sleep(10 * time.Millisecond) {
		last, killed = !more(0), 0
		for _, n := range sys.Nodes {
			size := n.PeakMB() // NaN once the process has ended
			if size > peak {
				peak = size
			}
			if size > mb {
				n.Proc.Kill()
			}
			if !n.Proc.Running() {
				killed++
			}
		}
	}
	return peak, killed
}

// restartPeak restarts a node from a snapshot, and returns the memory that it needed, in MB.
func restartPeak(n *system.Node) float64 {
	n.Do("SAVE")
	n.Restart()
	n.AwaitKeys(1)
	return n.PeakMB()
}
