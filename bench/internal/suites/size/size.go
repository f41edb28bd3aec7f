// Package size measures memory, disk traffic and latency at real data sizes, beside Redis and Valkey.
package size

import (
	"flag"

	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
)

// Suite returns the benchmark.
func Suite() runner.Suite {
	var valkey string
	return runner.Suite{
		Name: "size", About: "memory, disk traffic and latency with millions of keys, beside Redis and Valkey",
		Page: runner.CostsPage, Sections: true, Before: true,
		Flags: func(flags *flag.FlagSet) {
			flags.Func("valkey", "the valkey-server `binary` (default: none)", runner.BinaryFlag(&valkey))
		},
		Run: func(b *runner.B) {
			setups := append(system.Coordd(1).AndBefore(b), system.Redis(0))
			b.Run("collections", func(b *runner.B) { collections(b, setups) })
			if valkey != "" {
				peer := system.Redis(0).Named("Valkey")
				peer.Binary = valkey
				setups = append(setups, peer)
			}
			b.Run("sessions", func(b *runner.B) { sessions(b, setups) })
		},
	}
}
