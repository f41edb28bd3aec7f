// Command etcd has the parts of bench that use etcd's Go client: the suite watch, and the load that
// other suites put on etcd. It is a module of its own, so that the client stays out of coordd's go.mod.
package main

import (
	"encoding/json"
	"flag"
	"math/rand/v2"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"coordd/bench/etcd/watch"
	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
)

// job is the other side of load.Job. Every client has a connection of its own.
type job struct {
	name, addr                string
	clients, operations, rate int
	pause                     time.Duration
	resp                      bool
}

func main() {
	var j job
	os.Exit(runner.Main(os.Args[1:], watch.Suite(), runner.Suite{Name: "load", About: "run a job, and print its sample as JSON", NoServer: true,
		Flags: func(flags *flag.FlagSet) {
			flags.StringVar(&j.name, "job", "", "get, set, lock, handoff or random-set")
			flags.StringVar(&j.addr, "addr", "", "`host:port` of the node")
			flags.IntVar(&j.clients, "clients", load.Clients, "clients at once")
			flags.IntVar(&j.operations, "operations", 0, "handoffs; the other jobs run for -turn")
			flags.IntVar(&j.rate, "rate", 0, "requests per second of random-set; 0 is a closed loop")
			flags.DurationVar(&j.pause, "pause", 0, "longest random pause of a client before a request")
			flags.BoolVar(&j.resp, "resp", false, "send random-set to coordd, so that both systems get the same load")
		},
		Run: func(b *runner.B) {
			sample, err := json.Marshal(j.run(b))
			b.Check(err)
			b.Text("%s", sample)
		}}))
}

func (j job) run(b *runner.B) load.Sample {
	ops, locks := make([]load.Op, j.clients), make([]load.Lock, j.clients)
	for i := range j.clients {
		switch j.name {
		case "get":
			ops[i] = j.getter(b)
		case "set":
			ops[i] = j.setter(b)
		case "random-set":
			set := j.setter(b)
			ops[i] = func(int) { set(rand.IntN(load.Keyspace)) }
		case "lock":
			lock := j.locker(b)
			ops[i] = func(n int) {
				l := lock(load.LockName(i, n))
				l.Acquire()
				l.Release()
			}
		case "handoff":
			locks[i] = j.locker(b)("handoff")
		default:
			b.Fatalf("there is no job %q", j.name)
		}
	}
	if j.name == "handoff" {
		return load.Handoff(b, locks, j.operations)
	}
	if j.name == "random-set" { // a warm-up would distort the CPU time per operation of the others
		load.Closed(b, ops, load.For(b.Turn/10))
	}
	if j.pause > 0 {
		var timed []load.TimedOp
		for _, op := range ops {
			timed = append(timed, load.Timed(op))
		}
		return load.Independent(b, timed, j.pause, load.For(b.Turn))
	}
	if j.rate > 0 {
		return load.Open(b, ops, load.Poisson(float64(j.rate)), load.For(b.Turn))
	}
	return load.Closed(b, ops, load.For(b.Turn))
}

// dial reads once, since the client connects on first use.
func (j job) dial(b *runner.B) *clientv3.Client {
	db := watch.DialEtcd(b, j.addr)
	_, err := db.Get(b.Context(), "warm-up", clientv3.WithSerializable())
	b.Check(err)
	return db
}

// getter writes a key, and returns a linearizable read of it.
func (j job) getter(b *runner.B) load.Op {
	db := j.dial(b)
	_, err := db.Put(b.Context(), "key", load.Value)
	b.Check(err)
	return func(int) {
		_, err := db.Get(b.Context(), "key")
		b.Check(err)
	}
}

func (j job) setter(b *runner.B) load.Op {
	if j.resp {
		return load.Set(1, load.Keyspace).Open(load.Dial(b, j.addr), 0)
	}
	db := j.dial(b)
	return func(n int) {
		_, err := db.Put(b.Context(), load.Key(n%load.Keyspace), load.Value)
		b.Check(err)
	}
}

// locker gives a client a lease of 30 s, and returns its locks by name.
func (j job) locker(b *runner.B) func(name string) load.Lock {
	session, err := concurrency.NewSession(j.dial(b), concurrency.WithTTL(30))
	b.Check(err)
	return func(name string) load.Lock {
		mutex := concurrency.NewMutex(session, name)
		return load.Lock{Acquire: func() { b.Check(mutex.Lock(b.Context())) }, Release: func() { b.Check(mutex.Unlock(b.Context())) }}
	}
}
