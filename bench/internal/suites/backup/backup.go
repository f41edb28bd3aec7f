// Package backup compares coordd's backup and restore with Redis's SAVE and load, and measures write
// latency during backups. Times are medians.
package backup

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

const writers = 8

// Suite returns the benchmark.
func Suite() runner.Suite {
	return runner.Suite{Name: "backup", About: "backup and restore, beside Redis's save and load", Page: runner.CostsPage,
		Rounds: 3, Turn: 5 * time.Second, Run: run}
}

func run(b *runner.B) {
	keys := b.Size(1_000_000)
	b.Section("Backup and restore", b.RedisVersion(b.Redis))
	b.Text("One node holds %d strings of about 100 bytes. Times are medians of %s.", keys, runner.Count(b.Rule.Min, "round"))
	b.Table(1, "measurement | result")
	b.Run("redis", func(b *runner.B) { measureRedis(b, keys) })
	b.Run("coordd", func(b *runner.B) { measureCoordd(b, keys) })
}

// setRecord writes a partly compressible value of about 100 bytes.
func setRecord(i int) []string {
	r := rand.NewPCG(uint64(i), 1)
	return []string{"SET", fmt.Sprintf("session:%07d", i),
		fmt.Sprintf(`{"user":%d,"token":"%016x%016x","state":"active","expires":%d}`, i, r.Uint64(), r.Uint64(), 1_800_000_000+i)}
}

func measureRedis(b *runner.B, keys int) {
	node := system.RedisInMemory().Start(b).Nodes[0]
	load.Fill(b, node.Addr, keys, setRecord)
	timed(b, "Redis SAVE", func() {}, func() { node.Do("SAVE") })
	printSize(b, "RDB file", filepath.Join(node.Dir, "dump.rdb"))
	timeStart(b, "Redis", node, keys)
}

func measureCoordd(b *runner.B, keys int) {
	node, file := system.Coordd(1).Start(b).Nodes[0], filepath.Join(b.TempDir(), "coordd.backup")
	load.Fill(b, node.Addr, keys, setRecord)
	node.Do("SAVE") // waits for running snapshots
	backup := func() { b.Exec(b.Coordd, "backup", "--addr", node.Addr, file) }
	timed(b, "coordd backup", func() {}, backup)
	overwrite := func(name string, more load.Limit) {
		s := load.Pipeline(1, func(int, int) []string { return setRecord(rand.IntN(keys)) }).Run(b, node.Addrs(), writers, more)
		b.Row("coordd SET p99 %s, %d clients | %.2f ms at %.0f/s", name, writers, s.P99, s.PerSecond)
	}
	overwrite("without a backup", load.For(b.Turn))
	overwrite("during backups", load.While(b, func() {
		for more := load.For(b.Turn); more(0); {
			backup()
		}
	}))
	printSize(b, "backup file", file)
	node.Proc.Kill()
	timed(b, "coordd restore", func() { b.Check(os.RemoveAll(node.Dir)) }, func() { b.Exec(b.Coordd, "restore", "--dir", node.Dir, file) })
	timeStart(b, "coordd", node, keys)
}

func timeStart(b *runner.B, name string, node *system.Node, keys int) {
	timed(b, name+" start and load", func() { node.Proc.Kill() }, func() {
		node.Restart()
		node.AwaitKeys(keys)
	})
}

func timed(b *runner.B, name string, prepare, f func()) {
	seconds := runner.Rounds(b, func() float64 {
		prepare()
		began := time.Now()
		f()
		return time.Since(began).Seconds()
	})
	b.Row("%s | %.2f s", name, stats.Series(seconds[0]).Median())
}

func printSize(b *runner.B, name, path string) {
	info, err := os.Stat(path)
	b.Check(err)
	b.Row("%s | %.1f MB", name, float64(info.Size())/1e6)
}
