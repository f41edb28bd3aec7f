package commands

import (
	"math/rand/v2"
	"strconv"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
)

// Renewal returns the benchmark of lock renewals in the form that the client packages send, beside
// the plain form on the build of -before, or else on this one.
func Renewal() runner.Suite {
	return runner.Suite{Name: "renewal", About: "lock renewals by token, beside plain LOCK", Before: true, Run: func(b *runner.B) {
		b.Table(2, "groups | node | by token, per second | plain LOCK, other build | ratio")
		for _, groups := range []int{1, 6} {
			b.Run(runner.Count(groups, "group"), func(b *runner.B) {
				setup := system.Coordd(3).Sharded(groups, 0)
				ours, theirs := setup.Start(b).Addrs(), setup.Before(b).Start(b).Addrs()
				byToken, plain := acquireLocks(b, ours[0], true), acquireLocks(b, theirs[0], false)
				for i, node := range []string{"leader", "follower"} {
					rates := b.Alternate(byToken.Rate(b, ours[i:i+1]), plain.Rate(b, theirs[i:i+1]))
					b.Row("%d | %s | %.0f | %.0f | %s", groups, node, rates[0].Median(), rates[1].Median(), rates[0].Over(rates[1]))
				}
			})
		}
	}}
}

// acquireLocks takes the locks, and returns the work of renewing random ones.
func acquireLocks(b *runner.B, addr string, byToken bool) load.Work {
	c, renewals := load.Dial(b, addr), make([][]string, b.Size(1000))
	for i := range renewals {
		renewals[i] = []string{"LOCK", "lock:" + strconv.Itoa(i), "owner", "3600000"}
		if token := c.Do(renewals[i]...).Int; byToken {
			renewals[i] = append(renewals[i], "TOKEN", strconv.FormatInt(token, 10), "EARLY")
		}
	}
	return load.Pipeline(1, func(int, int) []string { return renewals[rand.IntN(len(renewals))] })
}
