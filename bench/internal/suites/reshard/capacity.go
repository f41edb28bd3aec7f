package reshard

import (
	"slices"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
	"coordd/internal/testing/testrig/goredis"
)

const capacityNodes = 6

// capacity compares what each node spends with three replicas and with full replication.
func (b benchmark) capacity() {
	var fullMemory, fullCPU, memory, cpu stats.Series
	if !b.Part("6 replicas", func(part *runner.B) { fullMemory, fullCPU = benchmark{part, b.data}.nodeCosts(0) }) ||
		!b.Part("3 replicas", func(part *runner.B) { memory, cpu = benchmark{part, b.data}.nodeCosts(3) }) {
		return
	}
	compare := func(name, unit string, placed, full stats.Series) {
		b.Row("%s on the most loaded of 6 nodes, 3 replicas against 6 | %.1f against %.1f %s (%.2f times; least loaded %.1f against %.1f)", name,
			slices.Max(placed), slices.Max(full), unit, slices.Max(placed)/slices.Max(full), slices.Min(placed), slices.Min(full))
	}
	compare("data memory", "MB", memory, fullMemory)
	compare("CPU per write", "µs", cpu, fullCPU)
}

// nodeCosts returns each node's heap growth in MB, and its CPU time in µs per write to the cluster.
func (b benchmark) nodeCosts(replicas int) (memory, cpu stats.Series) {
	sys := system.Coordd(capacityNodes).Sharded(capacityNodes, replicas).Start(b.B)
	memory = increase(sys, liveMegabytes, func() {
		b.data.Write(b, sys.Nodes[0].Addr)
		waitSnapshots(sys)
	})
	client := goredis.Cluster(sys.Nodes[0].Addr)
	defer client.Close()
	writers := b.writers(load.Clients, client, b.data, func(string) bool { return true })
	var s load.Sample
	cpu = increase(sys, (*system.Node).CPUMicros, func() { s = load.Closed(b.B, writers, load.For(b.Turn)) })
	b.Row("SET from %d Cluster client connections, %s | %.0f/s", len(writers), b.Name(), s.PerSecond)
	return memory, stats.Of(cpu, func(micros float64) float64 { return micros / float64(s.Operations) })
}

// increase returns by how much f raises a gauge on each node.
func increase(sys *system.System, gauge func(*system.Node) float64, f func()) stats.Series {
	before := stats.Of(sys.Nodes, gauge)
	f()
	deltas := stats.Of(sys.Nodes, gauge)
	for i := range deltas {
		deltas[i] -= before[i]
	}
	return deltas
}

func liveMegabytes(n *system.Node) float64 {
	n.Purge()
	return n.Gauge("memory", "used_memory_live") / 1e6
}
