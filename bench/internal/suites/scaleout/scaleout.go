// Package scaleout measures what more nodes add to throughput. Equal CPU quotas stand in for separate machines.
package scaleout

import (
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
)

const (
	coresEach = 0.15
	clients   = 20 // in all, or for each node
)

const method = `Each server process has a CPU quota of %.2f of a core, in periods of %d ms, as a stand-in for a machine of its own. The load
generator has none. All share one disk and loopback, so this cannot show the gain from more disks and links, or their latency.

- coordd has three nodes with one group, or nine nodes with three or nine groups, ` + "`replicas 3`" + ` and cluster ports. Its Raft timeouts are 3 s,
  because a process pauses when it has used its quota. Leaders begin evenly spread, but such a node may hand its group to another.
- Redis Cluster has one master or three, each with two asynchronous replicas, and ` + "`appendfsync always`" + `. A master counts as a group.
- Each load runs with %d clients in all, and with as many for each node, replicas included. The first shows what more nodes do
  for the same clients, and the second what they do when the clients grow with the cluster.
- Every command takes one of %d keys at random. Cluster clients are goroutines that share go-redis's ClusterClient, which divides
  a pipeline among the leaders. Plain clients are spread over all nodes. So are those of the Go package, which has one Client for
  each node, and sends each write with ONCE.

One cluster runs at a time, and each round starts new ones. A load runs for %s after a warm-up. Figures are medians of %s,
with the range in parentheses.`

// product is a server in several layouts: three nodes, and then nine with more and more groups.
type product struct {
	name      string
	layouts   []system.Setup
	workloads []workload
}

// Suite returns the benchmark.
func Suite() runner.Suite {
	return runner.Suite{Name: "scaleout", About: "nine nodes against three under equal CPU quotas, beside Redis Cluster; needs root",
		Page: runner.ScalingPage, Rounds: 3, Turn: 1500 * time.Millisecond, Before: true, Run: run}
}

func run(b *runner.B) {
	logging.Disable()
	controller, err := findCPUController("/sys/fs/cgroup")
	b.Check(err)
	trial, err := controller.newCgroup(coresEach) // so that missing permission shows at once
	b.Check(err)
	b.Check(trial.remove())
	b.Section("Scale-out", b.RedisVersion(b.Redis))
	b.Text(method, coresEach, quotaPeriod/1000, clients, b.Size(keys), b.Turn, runner.Count(b.Rule.Min, "round"))
	var all []comparison
	for _, p := range products(b) {
		p.workloads = slices.DeleteFunc(p.workloads, func(w workload) bool { return !b.Selects(p.name + ": " + w.name()) })
		if len(p.workloads) > 0 {
			b.Part(p.name, func(b *runner.B) { all = append(all, p.compare(b, controller)) })
		}
	}
	printRates(b, all)
	printCosts(b, all)
}

func products(b *runner.B) (all []product) {
	for _, small := range system.Coordd(3, "--heartbeat-timeout", "3s", "--election-timeout", "3s").Named("coordd").AndBefore(b) {
		large := small
		large.Size, large.ClusterPorts = 9, true
		layouts := []system.Setup{small, large.Sharded(3, 3), large.Sharded(9, 3)}
		all = append(all, product{small.Name, layouts, append(withBothLoads(workloads), packageWorkloads...)})
	}
	layouts := []system.Setup{system.RedisCluster(3, 1, 2), system.RedisCluster(9, 3, 2)}
	return append(all, product{layouts[0].Name, layouts, withBothLoads(workloads[:3])})
}

func (p product) compare(b *runner.B, controller cpuController) comparison {
	var turns []func() []result
	for _, setup := range p.layouts {
		turns = append(turns, func() (results []result) {
			name := fmt.Sprintf("%s, %d nodes, %s", p.name, setup.Size, runner.Count(max(setup.Groups, 1), "group"))
			completed := b.Part(name, func(b *runner.B) { results = measure(b, setup, controller, p.workloads) })
			if !completed {
				b.Fatal("a round is missing")
			}
			return results
		})
	}
	return comparison{p, runner.Rounds(b, turns...)}
}

// measure starts and fills a cluster at full speed, and then runs each workload under the quotas.
func measure(b *runner.B, setup system.Setup, controller cpuController, workloads []workload) (results []result) {
	var cgroups []cgroup
	for range setup.Size { // before the processes start, so that they are removed after those have ended
		g, err := controller.newCgroup(coresEach)
		b.Check(err)
		b.Cleanup(func() {
			if err := g.remove(); err != nil {
				b.Log(err)
			}
		})
		cgroups = append(cgroups, g)
	}
	sys := setup.Start(b)
	fill(b, sys)
	sys.AwaitIdle()
	for i, n := range sys.Nodes {
		b.Check(cgroups[i].add(n.Proc.PID()))
	}
	for _, w := range workloads {
		completed := b.Part(w.name(), func(b *runner.B) { results = append(results, w.measure(b, sys)) })
		if !completed {
			b.Fatal("a workload has failed")
		}
	}
	return results
}
