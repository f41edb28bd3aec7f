package compare

import (
	"strconv"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

const million = 1_000_000

// manyKeys measures the memory of small strings, and the time until a restarted server has them.
func manyKeys(b *runner.B) {
	keys := b.Size(million)
	setups := append([]system.Setup{system.Redis(0)}, system.Coordd(1).AndBefore(b)...)
	var perKey []system.Memory
	var restarts []func() float64
	for _, setup := range setups {
		sys := setup.Start(b)
		node := sys.Nodes[0]
		empty := node.MemoryAtRest()
		load.Fill(b, node.Addr, keys, load.SetKey)
		sys.Await()
		perKey = append(perKey, node.MemoryAtRest().PerItem(empty, keys))
		restarts = append(restarts, func() float64 {
			node.Shutdown()
			began := time.Now()
			node.Restart()
			node.AwaitKeys(keys)
			return time.Since(began).Seconds()
		})
	}
	b.Text(`### %d small strings

Keys and values of 16 bytes, set one by one. Memory is RSS growth shortly after the last write. The server's own
count is in parentheses; coordd's is its estimate of the data. Restart time runs from process start, after a clean
shutdown, until all keys are served. Redis loads its AOF, with default rewrite settings.`, keys)
	b.Table(1, "| bytes per key | restart, s")
	for i, seconds := range runner.Rounds(b, restarts...) {
		b.Row("%s | %.0f (%.0f) | %s", setups[i].Name, perKey[i].Resident, perKey[i].Used, stats.Series(seconds).WithSpread("%.2f"))
	}
}

// snapshotsUnderLoad measures how long snapshots hold up many clients.
func snapshotsUnderLoad(b *runner.B) {
	keys, length, sys := b.Size(million), b.Span(8*time.Second), system.Coordd(3, system.NoSnapshots...).Start(b)
	load.Fill(b, sys.Leader().Addr, keys, load.SetKey)
	b.Text(`### 50 clients while snapshots are taken

SET at the leader of three nodes that hold %d keys, for %s; alternately without snapshots and with
continuous snapshots on all three. Latency in ms.`, keys, length)
	b.Table(0, "snapshots | each took, s | SET per second | p50 | p75 | p90 | p95 | p99 | p99.5 | p99.9 | slowest")
	for _, saving := range []bool{false, true, false, true} {
		sys.Await()
		var saves stats.Series
		saved := b.Go(func() {
			if saving {
				saves = sys.SaveFor(length)
			}
		})
		s := load.Set(1, load.Keyspace).Run(b, sys.Leader().Addrs(), load.Clients, load.For(length))
		saved()
		b.Row("%d | %.2f | %.0f | %s", len(saves), saves.Median(), s.PerSecond, s.Latencies.Percentiles("%.2f", " | ", 50, 75, 90, 95, 99, 99.5, 99.9, 100))
	}
}

// snapshotPauses measures how long a node that takes snapshots all the time holds up one client.
func snapshotPauses(b *runner.B) {
	const membersEach = 1000
	size, writes := b.Size(million), b.Size(20_000)
	often := []string{"--snapshot-entries", "2000", "--snapshot-bytes", "16gb"} // a snapshot takes about as long as these writes
	b.Text("### Writes while a snapshot is taken\n\nOne client, one small SET after another on one node, %d of them, beside a large state.", writes)
	b.Table(6, "state | snapshots meanwhile | p50 | p99 | p99.9 | longest")
	for _, state := range []struct {
		name     string
		commands int
		command  func(i int) []string
	}{
		{"1,000,000 keys", size, func(i int) []string { return []string{"SET", "key:" + strconv.Itoa(i), "value-of-" + strconv.Itoa(i)} }},
		{"one set of 1,000,000 members", size / membersEach, func(i int) []string {
			args := []string{"SADD", "big"}
			for j := range membersEach {
				args = append(args, "member-"+strconv.Itoa(i*membersEach+j))
			}
			return args
		}},
	} {
		for _, settings := range [][]string{often, system.NoSnapshots} {
			b.Part(state.name, func(b *runner.B) {
				node := system.Coordd(1, settings...).Start(b).Nodes[0]
				load.Fill(b, node.Addr, state.commands, state.command)
				micros, snapshots := timeWrites(b, node, writes)
				b.Row("%s | %d | %s", state.name, snapshots, micros.Percentiles("%.0f us", " | ", 50, 99, 99.9, 100))
			})
		}
	}
}

// timeWrites also counts the snapshots that are completed meanwhile.
func timeWrites(b *runner.B, node *system.Node, writes int) (micros stats.Series, snapshots int) {
	c, seen := load.Dial(b, node.Addr), map[uint64]bool{}
	for i := range writes {
		if i%100 == 0 {
			state, err := node.Raft(1)
			b.Check(err)
			seen[state.Snapshot] = true
		}
		began := time.Now()
		c.Do("SET", "counter", strconv.Itoa(i))
		micros = append(micros, 1000*stats.Millis(time.Since(began)))
	}
	return micros, len(seen) - 1
}
