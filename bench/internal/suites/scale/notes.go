package scale

// notes explain the shape of each series, by its name.
var notes = map[string]string{
	"clients": "Up to about 20 clients, entry latency is the limit and more clients make larger batches. From 50, both cores are busy.\n" +
		"From 200, clients no longer return within the batch delay and split across entries. Beyond that, per-connection\n" +
		"state outgrows the CPU caches. Read batches behave the same way.",
	"values": "From 8 kB, bandwidth is the limit: the leader sends each value twice and three nodes write to one disk. At 1 MB, perf\n" +
		"shows mostly page clearing, in the load generator too; redis-benchmark reuses its buffer and reaches 1,000 GET/s.",
	"keys": "Snapshot time grows with the number of keys; snapshots are throttled under load. At 10^5 keys, fixed overhead\n" +
		"inflates the memory per key. Loading 10^7 takes long enough to trigger snapshots, whose garbage inflates the figures\n" +
		"until the next GC; MEMORY PURGE frees it.",
	"groups": "With G groups, entries are G times smaller, and each still takes its own pass through Raft on shared cores.\n" +
		"At -P 16 the pipelines share transactions across groups, which keep their order. `pipeline-order no`\n" +
		"[avoids that cost](../docs/operations/CROSS-GROUP.md#cost).",
	"nodes":   "Each added node takes a share of the two cores. Its cost is mostly per command at -P 16 and per entry at -P 1.",
	"blocked": "Blocked clients cost only memory. The first point includes server warm-up.",
}
