// Package failover measures the pause after the loss of a leader.
package failover

import (
	"math/rand/v2"
	"strconv"
	"syscall"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

const (
	warmUpWrites = 10
	settleTime   = 300 * time.Millisecond // for processes that have just started
	etcdRetry    = 50 * time.Millisecond
)

const method = `Three nodes with default settings share one machine. The leader gets a signal, and the time runs until a later write through
another node is acknowledged. The kernel closes a killed process's sockets. A stopped one stays silent, like a machine that
has lost power. With 16 groups the node leads a third of them, and the write is a pipeline of 241 keys. etcd's client repeats
its request every %v, because etcd drops those that it has forwarded to the old leader. Its default election timeout
is twice coordd's.

Redis has two replicas and three Sentinels with a quorum of two. To match coordd's timeout they have down-after-milliseconds %d,
where the default is 30000, and a failover-timeout of 2 s. The client asks every Sentinel for the master every %v, and its
write waits for no replica.`

// Suite returns the benchmark. A round is a trial of each fault.
func Suite() runner.Suite {
	return runner.Suite{Name: "failover", About: "the pause after the loss of a leader, beside etcd and Redis Sentinel",
		Page: runner.ResultsPage, Rounds: 15, Before: true, Run: run}
}

func run(b *runner.B) {
	b.Section("Failover", b.RedisVersion(b.Redis), b.EtcdVersion())
	b.Text(method, etcdRetry, downAfter.Milliseconds(), sentinelPoll)
	b.Table(2, "system | fault | trials | median, s | p95, s | longest, s")
	setups := system.Coordd(3).Sharded(1, 0).Named("coordd, 1 group").AndBefore(b)
	for _, setup := range append(setups, system.Coordd(3).Sharded(16, 0).Named("coordd, 16 groups"), system.Etcd()) {
		b.Run(setup.Name, func(b *runner.B) {
			sys := setup.Start(b)
			measure(b, func(fault syscall.Signal, round int) float64 { return trial(b, sys, fault, 1+round%2) })
		})
	}
	b.Run("Redis Sentinel", func(b *runner.B) {
		measure(b, func(fault syscall.Signal, _ int) float64 { return sentinelTrial(b, fault) })
	})
}

// measure prints a row for each fault, under the name of the part.
func measure(b *runner.B, pause func(fault syscall.Signal, round int) float64) {
	var killed, stopped stats.Series
	for round := range b.Rule.Min {
		killed = append(killed, pause(syscall.SIGKILL, round))
		stopped = append(stopped, pause(syscall.SIGSTOP, round))
	}
	b.Row("%s | kill -9 | %d | %s", b.Name(), len(killed), killed.Percentiles("%.3f", " | ", 50, 95, 100))
	b.Row("%s | SIGSTOP | %d | %s", b.Name(), len(stopped), stopped.Percentiles("%.3f", " | ", 50, 95, 100))
}

// trial returns the seconds from a fault to the next acknowledged write through a follower. The node is then restarted.
func trial(b *runner.B, sys *system.System, fault syscall.Signal, follower int) float64 {
	sys.Await()
	time.Sleep(settleTime)
	sys.AwaitLeaders()
	if fault == syscall.SIGSTOP { // or it would come at the same phase of the timers that the last trial restarted
		time.Sleep(rand.N(time.Second))
	}
	nodes := sys.ByRole()
	write := writer(b, sys, nodes[follower])
	for range warmUpWrites {
		write()
	}
	leader, began := nodes[0], time.Now()
	b.Check(leader.Proc.Signal(fault))
	if fault == syscall.SIGKILL {
		<-leader.Proc.Exited()
	} else {
		time.Sleep(10 * time.Millisecond) // until the signal has stopped every thread
	}
	write()
	pause := time.Since(began)
	leader.Restart()
	return pause.Seconds()
}

// writer returns a function that writes to every group through one node.
func writer(b *runner.B, sys *system.System, node *system.Node) func() {
	if sys.Kind == system.KindEtcd {
		return func() {
			for began, attempt := time.Now(), time.Now(); node.PutEtcd(etcdRetry) != nil; attempt = time.Now() {
				if time.Since(began) > time.Minute {
					b.Fatal("no write was acknowledged for a minute")
				}
				time.Sleep(etcdRetry - time.Since(attempt))
			}
		}
	}
	c, commands := load.Dial(b, node.Addr), make([][]string, 1+16*(sys.Groups-1))
	for i := range commands {
		commands[i] = []string{"SET", strconv.Itoa(i), "v"}
	}
	return func() { c.Exchange(commands...) }
}
