package main

const profileLink = " ([profiles](NOTES.md#profiles))"

// reasons say, by the name of a goal, why it is not reached. They are shown beside
// such goals only, so they may stay when a goal is reached. A goal's name is the first
// cell of its row, on any of the pages.
var reasons = map[string]string{
	"SET -P 1, to " + baseline:  "the reply waits for a follower's sync, and cores idle meanwhile" + profileLink,
	"SET -P 16, to " + baseline: "all three nodes decode and apply every command on shared cores" + profileLink,
	"GET -P 1, to " + baseline:  "a quorum check per batch, and the thread wake-ups around it" + profileLink,
	"GET -P 16, to " + baseline: "admission, routing and a trie lookup for each command, and a quorum check per batch" + profileLink,

	"SET -P 1, 4 groups, to 1 group":  "with leaders on all nodes, each node syncs for several of them and most commands are forwarded" + profileLink,
	"SET -P 1, 16 groups, to 1 group": "an entry holds about two commands, and its pass through three Raft instances dominates" + profileLink,

	"SET, 1 client, to one fdatasync and one round trip": "thread wake-ups along the write path, on a virtual machine" + profileLink,

	pickRow + " -P 1, to " + baseline:    "the recipe is a script on the master alone; PICK runs on three nodes",
	"LOCK + UNLOCK -P 1, to " + baseline: "the recipe is a script on the master alone; LOCK and UNLOCK run on three nodes",

	"SET -P 1, 50 clients, during snapshots of 1,000,000 keys": "three simultaneous snapshots share the disk and cores with the load",
}

// knees explain, by the name of a series of growth, where its lines bend and why.
var knees = map[string]string{
	"clients": "Up to about 20 clients, entry latency is the limit and more clients make larger batches. From 50, both cores are busy.\n" +
		"At 200, clients no longer return within the batch delay and split across two entries. Beyond that, per-connection\n" +
		"state outgrows the CPU caches. Read batches behave the same way.",
	"values": "From 8 kB, bandwidth is the limit: the leader sends each value twice and three nodes write to one disk. At 1 MB, perf\n" +
		"shows mostly page clearing, in the load generator too; redis-benchmark reuses its buffer and reaches 1,000 GET/s.",
	"keys": "Only snapshot time grows with the number of keys; snapshots are throttled under load. At 10^5 keys, fixed overhead\n" +
		"inflates the memory per key. At 10^7, GC of a 1 GB heap is the likely cause of the p99.9 during snapshots.",
	"groups":  "With G groups, entries are G times smaller, and each still takes its own pass through Raft on shared cores.",
	"nodes":   "Each added node takes a share of the two cores. Its cost is mostly per command at -P 16 and per entry at -P 1.",
	"blocked": "Blocked clients cost only memory. The first point includes server warm-up.",
}
