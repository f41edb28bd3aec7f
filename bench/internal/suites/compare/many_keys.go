package compare

import (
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
