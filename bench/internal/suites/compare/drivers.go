package compare

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/resp"
)

// driver is the load on one system.
type driver struct {
	name    string // of a primary row
	open    func(b *runner.B, program, addr string) load.Generator
	program string     // the load generator of etcd
	least   int        // operations of the first warm-up run, which takes a small part of a second
	filled  bool       // all keys exist from the start
	prepare [][]string // commands that are sent once, beforehand
	noCost  bool       // the servers also do work that is not counted, so CPU time would mislead
}

// workload is a load of redis-benchmark.
type workload struct {
	name    string
	args    []string // a built-in test, or a command
	prepare [][]string
	filled  bool
}

var (
	set  = workload{name: "SET", args: []string{"-t", "set"}, filled: true}
	get  = workload{name: "GET", args: []string{"-t", "get"}, filled: true}
	hset = workload{name: "HSET", args: []string{"HSET", "hash:__rand_int__", "field", "value"}}

	lock    = scripted("lock script", lockScript, "1", "lock:__rand_int__", "owner")
	limiter = scripted("limiter script", limiterScript, "1", "limit:__rand_int__", "__rand_int__")
	job     = scripted("job script", jobScript, "3", "{q}:job:__rand_int__", "{q}:wait", "{q}:events",
		`{"name":"mail","to":"a@example.com","attempts":3}`)

	schedule = workload{args: []string{"SCHEDULE", "jobs", "item", "DELAY", "3600000", "ID", "__rand_int__"}}
	addDue   = workload{args: []string{"ZADD", "jobs:due", "__rand_int__", "__rand_int__"}}

	// writes change the data each time. Two random numbers make a name that is new.
	writes = []workload{
		{name: "SETNX", args: []string{"SETNX", "new:__rand_int__:__rand_int__", "value"}},
		{name: "INCR", args: []string{"-t", "incr"}},
		{name: "LPUSH", args: []string{"-t", "lpush"}},
		{name: "SADD", args: []string{"SADD", "seen", "__rand_int__:__rand_int__"}},
	}
	// polls change nothing.
	polls = []workload{
		{name: "SETNX that fails", args: []string{"SETNX", "taken", "mine"}, prepare: [][]string{{"SET", "taken", "theirs"}}},
		{name: "RPOP of nothing", args: []string{"RPOP", "absent"}},
		{name: "SADD of a member", args: []string{"SADD", "seen", "member"}, prepare: [][]string{{"SADD", "seen", "member"}}},
	}

	pick       = workload{args: []string{"PICK", "pool"}, prepare: [][]string{addPool("SADD")}}
	roundRobin = workload{args: roundRobinScript.Call("2", "pool", "turn"), prepare: [][]string{addPool("RPUSH"), roundRobinScript.Load()}}
)

func scripted(name string, s load.Script, args ...string) workload {
	return workload{name: name, args: s.Call(args...), prepare: [][]string{s.Load()}}
}

// addPool returns the command that makes a pool of ten members.
func addPool(command string) []string {
	args := []string{command, "pool"}
	for i := range 10 {
		args = append(args, fmt.Sprintf("10.0.0.%d:80", i))
	}
	return args
}

// at returns the workload's driver for one pipeline depth.
func (w workload) at(depth int) driver {
	return driver{name: fmt.Sprintf("%s -P %d", w.name, depth), least: 10 * load.Clients * depth, filled: w.filled, prepare: w.prepare,
		open: func(b *runner.B, _, addr string) load.Generator {
			return load.RedisBenchmark(b, []string{addr}, depth, w.args...)
		}}
}

var bullMQ = driver{name: "BullMQ", least: 500, open: func(b *runner.B, _, addr string) load.Generator { return load.BullMQ(b, addr, "bench") }}

// etcdJob is a load of etcd's own client.
func etcdJob(job string, clients int) driver {
	return driver{least: 100, noCost: job == "handoff", open: func(b *runner.B, program, addr string) load.Generator {
		return load.Job(b, program, addr, "-job", job, "-clients", strconv.Itoa(clients))
	}}
}

// timed runs work that redis-benchmark cannot express.
func timed(clients int, work load.Work, prepare ...[]string) driver {
	return driver{prepare: prepare, open: func(b *runner.B, _, addr string) load.Generator {
		return func(_ int, length time.Duration) load.Sample {
			return work.Run(b, []string{addr}, clients, load.For(length))
		}
	}}
}

// waitAOF returns when the master and one replica have synced the connection's writes. That is the
// closest that Redis comes to coordd's durability. Without a timeout, it replies only on success.
var waitAOF = []string{"WAITAOF", "1", "1", "0"}

// withPrompts adds a client whose WAIT makes Redis ask its replicas for their offsets. Without it,
// Redis stalls for up to a second whenever all clients of a closed loop are in WAITAOF.
func (d driver) withPrompts() driver {
	open := d.open
	d.open = func(b *runner.B, program, addr string) load.Generator {
		generate := open(b, program, addr)
		c := load.Dial(b, addr)
		return func(operations int, length time.Duration) (s load.Sample) {
			loading := load.While(b, func() { s = generate(operations, length) })
			for loading(0) {
				c.Exchange([]string{"SET", "prompt", "1"}, []string{"WAIT", "1", "0"})
				time.Sleep(10 * time.Millisecond)
			}
			return s
		}
	}
	return d
}

// setAndWaitAOF ends each pipeline with WAITAOF.
func setAndWaitAOF(depth int) load.Work {
	return load.Work{Depth: depth, Open: func(c *load.Conn, _ int) load.Op {
		return func(n int) {
			var commands [][]string
			for i := range depth {
				commands = append(commands, load.SetKey((n*depth+i)%load.Keyspace))
			}
			c.Exchange(append(commands, waitAOF)...)
		}
	}}
}

// pushAndPop keeps RPOP from finding the list empty.
var pushAndPop = timed(load.Clients, load.Work{Depth: 1, Open: func(c *load.Conn, _ int) load.Op {
	return func(int) {
		c.Exchange([]string{"LPUSH", "jobs", "item"})
		c.Exchange([]string{"RPOP", "jobs"})
	}
}})

// jobs pushes, takes and acknowledges items, in a pipeline of 16 for each step.
func jobs(take []string, acknowledge func(taken resp.Reply) []string) driver {
	const depth = 16
	push := []string{"LPUSH", "jobs", "item"}
	return timed(load.Clients, load.Work{Depth: depth, Open: func(c *load.Conn, _ int) load.Op {
		return func(int) {
			c.Exchange(slices.Repeat([][]string{push}, depth)...)
			c.Send(slices.Repeat([][]string{take}, depth)...)
			var commands [][]string
			for range depth {
				commands = append(commands, acknowledge(c.Receive()))
			}
			c.Exchange(commands...)
		}
	}})
}

var (
	reservedJobs = jobs([]string{"RESERVE", "jobs", "worker", "PX", "30000"}, func(taken resp.Reply) []string {
		return []string{"ACK", "jobs", strconv.FormatInt(taken.Elems[0].Int, 10)}
	})
	movedJobs = jobs([]string{"LMOVE", "jobs", "jobs:active", "RIGHT", "LEFT"}, func(taken resp.Reply) []string {
		return []string{"LREM", "jobs:active", "1", taken.Str}
	})
)

// lockRecipe is a way to take a lock and to release it.
type lockRecipe struct {
	prepare [][]string
	acquire func(c *load.Conn, name, owner string)
	release func(name, owner string) []string
}

const handoffKey, handoffClients = "bench:handoff", 100

var (
	nativeLock = lockRecipe{
		acquire: func(c *load.Conn, name, owner string) { c.Exchange([]string{"LOCK", name, owner, "30000"}) },
		release: func(name, owner string) []string { return []string{"UNLOCK", name, owner} },
	}
	waitingLock = lockRecipe{
		acquire: func(c *load.Conn, name, owner string) {
			c.Exchange([]string{"LOCK", name, owner, "30000", "WAIT", "60000"})
		},
		release: nativeLock.release,
	}
	polledLock = lockRecipe{
		prepare: [][]string{unlockScript.Load()},
		acquire: func(c *load.Conn, name, owner string) {
			for c.Do("SET", name, owner, "NX", "PX", "30000").Str != "OK" {
				time.Sleep(5 * time.Millisecond)
			}
		},
		release: func(name, owner string) []string { return unlockScript.Call("1", name, owner) },
	}
	// A lost release only makes the lock last until its TTL, so it does not wait.
	durableLock = lockRecipe{
		prepare: polledLock.prepare,
		acquire: func(c *load.Conn, name, owner string) {
			c.Exchange([]string{"SET", name, owner, "NX", "PX", "30000"}, waitAOF)
		},
		release: polledLock.release,
	}
	tokenLock = lockRecipe{
		prepare: [][]string{{"RPUSH", handoffKey, "token"}},
		acquire: func(c *load.Conn, name, _ string) { c.Exchange([]string{"BLPOP", name, "0"}) },
		release: func(name, _ string) []string { return []string{"RPUSH", name, "token"} },
	}
)

func owner(client int) string { return "client-" + strconv.Itoa(client) }

// uncontended takes free locks and releases them.
func (r lockRecipe) uncontended() driver {
	return timed(load.Clients, load.Work{Depth: 1, Open: func(c *load.Conn, client int) load.Op {
		return func(n int) {
			name := load.LockName(client, n)
			r.acquire(c, name, owner(client))
			c.Exchange(r.release(name, owner(client)))
		}
	}}, r.prepare...)
}

// handoff has many clients contend for one lock.
func (r lockRecipe) handoff() driver {
	return driver{least: 100, noCost: true, prepare: r.prepare, open: func(b *runner.B, _, addr string) load.Generator {
		return func(handoffs int, _ time.Duration) load.Sample {
			locks := make([]load.Lock, handoffClients)
			for i := range locks {
				c := load.Dial(b, addr)
				defer c.Close()
				locks[i].Acquire = func() { r.acquire(c, handoffKey, owner(i)) }
				locks[i].Release = func() { c.Exchange(r.release(handoffKey, owner(i))) }
			}
			return load.Handoff(b, locks, handoffs)
		}
	}}
}
