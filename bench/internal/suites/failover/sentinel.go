package failover

import (
	"math/rand/v2"
	"syscall"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
)

const (
	downAfter    = 500 * time.Millisecond // coordd's default heartbeat-timeout
	sentinelPoll = 10 * time.Millisecond
)

// sentinelTrial returns the seconds from a fault to the first write that the new master acknowledges.
// It starts new processes, because Sentinels delay a failover that closely follows another.
func sentinelTrial(b *runner.B, fault syscall.Signal) (seconds float64) {
	completed := b.Part(b.Name(), func(b *runner.B) {
		redis := system.Redis(2).Start(b)
		sentinels := redis.StartSentinels(downAfter)
		time.Sleep(settleTime + rand.N(time.Second)) // for a random phase of the Sentinels' pings
		master := redis.Leader()
		began := time.Now()
		b.Check(master.Proc.Signal(fault))
		load.Do(b, awaitNewMaster(b, sentinels, master.Addr), "SET", "key", "v")
		seconds = time.Since(began).Seconds()
	})
	if !completed {
		b.Fatal("a trial is missing")
	}
	return seconds
}

// awaitNewMaster returns the first address other than old that any Sentinel names.
func awaitNewMaster(b *runner.B, sentinels []*system.Node, old string) string {
	began := time.Now()
	for {
		for _, sentinel := range sentinels {
			if addr := sentinel.MonitoredMaster(); addr != old {
				return addr
			}
		}
		if time.Since(began) > time.Minute {
			b.Fatal("no replica was promoted for a minute")
		}
		time.Sleep(sentinelPoll)
	}
}
