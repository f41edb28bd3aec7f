// Package idle measures what systems cost while they have nothing to do.
package idle

import (
	"time"

	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

const settleTime = 5 * time.Second // for the work that follows a start, such as returning memory

const costMethod = `One system runs at a time, with default settings, no data and no clients. Measuring begins %s after all nodes serve, replicas
are placed and leaders are spread evenly. CPU time is the sum of all threads' ` + "`schedstat`" + `, in percent of one core. A wake-up is a
voluntary context switch of any thread. Figures are medians of %s of %s, with the range in parentheses.`

// Suite returns the benchmark of the CPU time and the wake-ups of idle systems.
func Suite() runner.Suite {
	return runner.Suite{Name: "idle", About: "CPU time and wake-ups of idle systems, beside etcd and Redis", Page: runner.ScalingPage,
		Rounds: 3, Turn: 5 * time.Second, Before: true, Run: cost}
}

func cost(b *runner.B) {
	var setups []system.Setup
	for _, setup := range []system.Setup{
		system.Coordd(1),
		system.Coordd(3).Named("coordd, 3 nodes, 1 group"),
		system.Coordd(3).Sharded(16, 0).Named("coordd, 3 nodes, 16 groups"),
		system.Coordd(9).Sharded(9, 3).Named("coordd, 9 nodes, 9 groups, `replicas 3`"),
	} {
		setups = append(setups, setup.AndBefore(b)...)
	}
	b.Section("Idle cost", b.RedisVersion(b.Redis), b.EtcdVersion())
	b.Text(costMethod, b.Span(settleTime), runner.Count(b.Rule.Min, "round"), b.Turn)
	b.Table(1, "system | CPU, % of one core | wake-ups a second | CPU per node, % | wake-ups a second per node")
	for _, setup := range append(setups, system.Etcd(), system.Redis(2)) {
		b.Run(setup.Name, func(b *runner.B) {
			sys := setup.Start(b)
			time.Sleep(b.Span(settleTime))
			rounds := runner.Rounds(b, func() system.Activity { return activityPerSecond(sys, b.Turn) })[0]
			cpu := stats.Of(rounds, func(a system.Activity) float64 { return 100 * a.CPUSeconds })
			wakeUps := stats.Of(rounds, func(a system.Activity) float64 { return a.WakeUps })
			b.Row("%s | %s | %s | %.2f | %.0f", setup.Name, cpu.WithRange("%.2f"), wakeUps.WithRange("%.0f"),
				cpu.Median()/float64(setup.Size), wakeUps.Median()/float64(setup.Size))
		})
	}
}

// activityPerSecond adds up the threads one by one, so that one that exits meanwhile does not lower the total.
func activityPerSecond(sys *system.System, length time.Duration) (total system.Activity) {
	began, before := time.Now(), sys.Threads()
	time.Sleep(length)
	seconds := time.Since(began).Seconds()
	for thread, after := range sys.Threads() {
		total.CPUSeconds += (after.CPUSeconds - before[thread].CPUSeconds) / seconds
		total.WakeUps += (after.WakeUps - before[thread].WakeUps) / seconds
	}
	return total
}
