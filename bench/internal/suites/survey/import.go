package survey

import (
	"os/exec"
	"path/filepath"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
)

// prepareImport saves an RDB file. Its turns measure the CPU time of a key that coordd imports, or that Redis loads.
func prepareImport(b *runner.B, coordd *system.Node) (ours, theirs func() float64) {
	keys := b.Size(1_000_000)
	redis := system.RedisInMemory().Start(b).Leader()
	load.AddKeys(b, redis.Addr, 0, keys)
	redis.Do("SAVE")
	ours = func() float64 {
		coordd.Do("FLUSHALL")
		before := coordd.CPUMicros()
		command := exec.CommandContext(b.Context(), b.Coordd, "import", "--addr", coordd.Addr, filepath.Join(redis.Dir, "dump.rdb"))
		if output, err := command.CombinedOutput(); err != nil {
			b.Fatalf("coordd import: %v: %s", err, output)
		}
		own := command.ProcessState.UserTime() + command.ProcessState.SystemTime()
		return (coordd.CPUMicros() - before + float64(own.Microseconds())) / float64(keys)
	}
	theirs = func() float64 {
		redis.Restart()
		redis.AwaitKeys(keys)
		return redis.CPUMicros() / float64(keys)
	}
	return ours, theirs
}
