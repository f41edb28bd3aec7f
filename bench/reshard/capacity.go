package main

import (
	"fmt"
	"slices"
	"strconv"

	"coordd/integration/cluster"
	"coordd/integration/traffic"
)

const capacityNodes = 6

// capacity compares what each node spends with three replicas and with full replication.
func (b *benchmark) capacity(t cluster.T) {
	fullMemory, fullCPU := b.nodeCosts(t, capacityNodes)
	memory, cpu := b.nodeCosts(t, 3, "--replicas", "3")
	compare := func(name, unit string, placed, full []float64) {
		row(name+" on the most loaded of 6 nodes, 3 replicas against 6", "%.1f against %.1f %s (%.2f times; least loaded %.1f against %.1f)",
			slices.Max(placed), slices.Max(full), unit, slices.Max(placed)/slices.Max(full), slices.Min(placed), slices.Min(full))
	}
	compare("data memory", "MB", memory, fullMemory)
	compare("CPU per write", "µs", cpu, fullCPU)
}

// nodeCosts returns each node's heap growth in MB, and its CPU time in µs per write to the cluster.
func (b *benchmark) nodeCosts(t cluster.T, replicas int, args ...string) (memory, cpu []float64) {
	c := b.start(t, capacityNodes, append(args, "--groups", strconv.Itoa(capacityNodes))...)
	defer c.KillAll(t)
	first := c.Nodes[0]
	cluster.Poll(t, cluster.ReshardWithin, "one leader on each node", func() error {
		leaders := map[string]bool{}
		for _, g := range first.WaitLayout(t, cluster.Layout{Nodes: capacityNodes, Replicas: replicas}).Groups[1:] {
			leaders[g.Leader] = true
		}
		if len(leaders) < capacityNodes {
			return fmt.Errorf("%d nodes lead", len(leaders))
		}
		return nil
	})
	memory = increase(t, c, liveMegabytes, func() {
		b.data.Write(t, first.Addr)
		waitSnapshots(t, c)
	})
	client := traffic.Cluster(first.Addr)
	defer client.Close()
	load, writes := writeLoad{client, 50, b.data, selectKeys(b.data, func(string) bool { return true })}, 0
	cpu = increase(t, c, cpuMicroseconds, func() { writes = len(load.during(t, b.waitWindow)) })
	for i := range cpu {
		cpu[i] /= float64(writes)
	}
	row(fmt.Sprintf("SET from %d Cluster client connections, %d replicas", load.writers, replicas), "%.0f/s", float64(writes)/b.window.Seconds())
	return memory, cpu
}

// increase returns by how much f raises a gauge on each node.
func increase(t cluster.T, c *cluster.Cluster, gauge func(cluster.T, *cluster.Node) float64, f func()) (deltas []float64) {
	for _, n := range c.Nodes {
		deltas = append(deltas, -gauge(t, n))
	}
	f()
	for i, n := range c.Nodes {
		deltas[i] += gauge(t, n)
	}
	return deltas
}

func liveMegabytes(t cluster.T, n *cluster.Node) float64 {
	for range 2 { // the second GC frees pooled buffers
		n.Do(t, "MEMORY", "PURGE")
	}
	info, err := n.Info("memory")
	if err != nil {
		t.Fatal(err)
	}
	bytes, err := strconv.ParseFloat(info["used_memory_live"], 64)
	if err != nil {
		t.Fatal(err)
	}
	return bytes / 1e6
}

func cpuMicroseconds(t cluster.T, n *cluster.Node) float64 {
	used, err := cluster.CPUTime(n.PID())
	if err != nil {
		t.Fatal(err)
	}
	return float64(used.Microseconds())
}
