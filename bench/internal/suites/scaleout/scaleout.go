// Package scaleout measures what more nodes add to throughput. Equal CPU quotas stand in for separate machines.
package scaleout

import (
	"slices"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

const (
	coresEach = 0.15
	clients   = 20 // in all, or for each node
)

const method = `Each server process has a CPU quota of %.2f of a core, in periods of %d ms, as a stand-in for a machine of its own. The load
generator has none. All share one disk and loopback, so this cannot show the gain from more disks and links, or their latency.

- coordd has three nodes with one group, or nine nodes with nine groups and ` + "`replicas 3`" + `. Its Raft timeouts are 3 s, because a
  process pauses when it has used its quota. Leaders begin evenly spread, but such a node may hand its group to another.
- Redis Cluster has one master or three, each with two asynchronous replicas, and ` + "`appendfsync always`" + `.
- Each load runs with %d clients in all, and with as many for each node, replicas included. The first shows what more nodes do
  for the same clients, and the second what they do when the clients grow with the cluster.
- There are %d random keys. Cluster clients are spread over the leaders, and each uses only the keys that its node
  leads, as ` + "`redis-benchmark --cluster`" + ` does. Plain clients are spread over all nodes, and use all keys. So are those of the
  Go package, which has one Client for each node, and sends each write with ONCE.

One cluster runs at a time, and each round starts new ones. A load runs for %s after a warm-up. Figures are medians of %s,
with the range in parentheses. The multiple is taken within a round, against the faster way to use three nodes for that load: Cluster
or plain clients. The Go package is compared with itself. The last columns show how much of their total quota the
servers used. It is low if followers have little to do, but also if the machine cannot supply it, which lowers the multiple.`

// clientKind is how clients choose their node.
type clientKind string

const (
	clusterClient clientKind = "Cluster"
	plainClient   clientKind = "plain"
	packageClient clientKind = "Go package"
)

func (k clientKind) isPackage() bool { return k == packageClient }

// workload is a row of the table.
type workload struct {
	kind      clientKind
	command   string
	depth     int
	unordered bool // with pipeline-order no
	perNode   bool // the number of clients grows with the nodes
}

// workloads begins with the three that Redis Cluster can serve.
var workloads = []workload{
	{kind: clusterClient, command: "SET", depth: 16},
	{kind: clusterClient, command: "SET", depth: 1},
	{kind: clusterClient, command: "GET", depth: 16},
	{kind: plainClient, command: "SET", depth: 1},
	{kind: plainClient, command: "GET", depth: 1},
	{kind: plainClient, command: "GET", depth: 16},
	{kind: plainClient, command: "SET", depth: 16},
	{kind: plainClient, command: "SET", depth: 16, unordered: true},
}

// packageWorkloads run only with clients for each node.
var packageWorkloads = []workload{
	{kind: packageClient, command: "SET", depth: 1, perNode: true},
	{kind: packageClient, command: "GET", depth: 1, perNode: true},
}

// isAlternativeTo reports whether the same library could do the other's work in this way.
func (w workload) isAlternativeTo(other workload) bool {
	return w.command == other.command && w.depth == other.depth && w.perNode == other.perNode && w.kind.isPackage() == other.kind.isPackage()
}

// withBothLoads returns the workloads, followed by the same with clients for each node.
func withBothLoads(fixed []workload) []workload {
	all := slices.Clone(fixed)
	for _, w := range fixed {
		w.perNode = true
		all = append(all, w)
	}
	return all
}

// product is a cluster of three nodes and one of nine.
type product struct {
	small, large system.Setup
	workloads    []workload
}

// Suite returns the benchmark.
func Suite() runner.Suite {
	return runner.Suite{Name: "scaleout", About: "nine nodes against three under equal CPU quotas, beside Redis Cluster; needs root",
		Page: runner.ScalingPage, Rounds: 3, Turn: 2500 * time.Millisecond, Before: true, Run: run}
}

func run(b *runner.B) {
	controller, err := findCPUController("/sys/fs/cgroup")
	b.Check(err)
	trial, err := controller.newCgroup(coresEach) // so that missing permission shows at once
	b.Check(err)
	b.Check(trial.remove())
	b.Section("Scale-out", b.RedisVersion(b.Redis))
	b.Text(method, coresEach, quotaPeriod/1000, clients, b.Size(keys), b.Turn, runner.Count(b.Rule.Min, "round"))
	b.Table(4, "system | load | clients | work | 3 nodes, per second | 9 nodes, per second | multiple | 3 nodes, quota used | 9 nodes, quota used")
	var products []product
	for _, small := range system.Coordd(3, "--heartbeat-timeout", "3s", "--election-timeout", "3s").Named("coordd").AndBefore(b) {
		large := small.Sharded(9, 3)
		large.Size = 9
		products = append(products, product{small, large, append(withBothLoads(workloads), packageWorkloads...)})
	}
	redis := product{system.RedisCluster(3, 1, 2), system.RedisCluster(9, 3, 2), withBothLoads(workloads[:3])}
	for _, p := range append(products, redis) {
		b.Run(p.small.Name, func(b *runner.B) { p.compare(b, controller) })
	}
}

func (p product) compare(b *runner.B, controller cpuController) {
	turn := func(setup system.Setup) func() []result {
		return func() (results []result) {
			name := setup.Name + ", " + runner.Count(setup.Size, "node")
			if !b.Part(name, func(b *runner.B) { results = measure(b, setup, controller, p.workloads) }) {
				b.Fatal("a round is missing")
			}
			return results
		}
	}
	rounds := runner.Rounds(b, turn(p.small), turn(p.large))
	for i, w := range p.workloads {
		rate := func(round []result) float64 { return round[i].perSecond }
		used := func(round []result) float64 { return 100 * round[i].quotaUsed }
		small, large := stats.Of(rounds[0], rate), stats.Of(rounds[1], rate)
		multiple := large.Ratios(stats.Of(rounds[0], func(round []result) float64 { return p.fastest(round, w) }))
		b.Row("%s | %s | %s | %s | %s | %.0f%% | %.0f%%", p.small.Name, w, small.WithRange("%.0f"), large.WithRange("%.0f"), multiple.WithRange("%.2f"),
			stats.Of(rounds[0], used).Median(), stats.Of(rounds[1], used).Median())
	}
}

// fastest returns a round's highest rate among the ways to do the work of w.
func (p product) fastest(round []result, w workload) (perSecond float64) {
	for i, other := range p.workloads {
		if other.isAlternativeTo(w) {
			perSecond = max(perSecond, round[i].perSecond)
		}
	}
	return perSecond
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
	for _, s := range shardsOf(b, sys) {
		load.Fill(b, s.addr, len(s.keys), func(i int) []string { return []string{"SET", s.keys[i], load.Value} })
	}
	sys.AwaitIdle()
	for i, n := range sys.Nodes {
		b.Check(cgroups[i].add(n.Proc.PID()))
	}
	for _, w := range workloads {
		results = append(results, w.measure(b, sys))
	}
	return results
}
