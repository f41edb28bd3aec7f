package roundtrips

import (
	"flag"
	"fmt"
	"strconv"
	"time"

	"coordd/bench/internal/delay"
	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

const (
	roundTrip    = 20 * time.Millisecond
	longestPause = 4 * roundTrip
	blockTime    = 3 * roundTrip // for a waiter's command to be committed through a follower
	tripExpiries = 200           // per second
)

const tripsMethod = `Three nodes with default settings share one machine. A TCP proxy adds %s to each round trip between nodes, and clients
connect without delay. A figure is the median latency divided by that time, so syncs and CPU time show as a fraction. It is
taken over %s, in which the systems take turns of %s.

- A row has one client unless it says otherwise. Each client pauses for a random time of up to %s before a request.
- Beside expiry, %d other keys reach their deadline each second.
- The hand-over, BLPOP and PUBLISH have two clients at the same node. The time runs from sending UNLOCK, LPUSH or PUBLISH until
  the waiting client has its reply.
- etcd gets linearizable GETs, and PUT in place of SET, from its own Go client.`

const leastPossible = `### The least possible

- **A read takes one round trip at any node.** Unless it trusts clocks, a node must hear from a majority after the read has
  arrived, or it could miss a write of a newer leader. Of three voters, the leader and one follower are a majority, whichever asks.
- **A write takes one at the leader,** which sends the entry and waits until a follower has stored it. LOCK and PICK change state,
  and PUBLISH is ordered by the log, so all three are writes.
- **A write takes two at a follower.** The command's way to the leader and the result's way back add half a round trip each. This
  bound holds where only the leader decides that an entry is committed, as in Raft.
- **Waking a client adds nothing.** The entry of the write can also serve the waiter.`

// The least possible round trips, by role.
var (
	leastForRead  = [2]int{leader: 1, follower: 1}
	leastForWrite = [2]int{leader: 1, follower: 2}
)

// A client opens its connections with dial, and returns its operation.
type client func(dial func() *load.Conn) load.TimedOp

// operation is two lines of the table, one for each role.
type operation struct {
	name    string
	least   [2]int
	client  client
	clients int
	expiry  bool
	etcdJob string // "": etcd is not measured
}

var operations = []operation{
	{name: "GET", least: leastForRead, client: sends("GET", "key"), clients: 1, etcdJob: "get"},
	{name: "GET, twelve clients", least: leastForRead, client: sends("GET", "key"), clients: 12, etcdJob: "get"},
	{name: "GET, twelve clients, beside expiry", least: leastForRead, client: sends("GET", "key"), clients: 12, expiry: true},
	{name: "SET", least: leastForWrite, client: sends("SET", "key", load.Value), clients: 1, etcdJob: "set"},
	{name: "LOCK", least: leastForWrite, client: takesFreeLock, clients: 1},
	{name: "lock hand-over", least: leastForWrite, client: wakes(load.LockWaiter), clients: 1},
	{name: "PICK", least: leastForWrite, client: sends("PICK", "pool"), clients: 1},
	{name: "BLPOP", least: leastForWrite, client: wakes(load.BlockedPop), clients: 1},
	{name: "PUBLISH", least: leastForWrite, client: wakes(load.Subscriber), clients: 1},
}

func sends(command ...string) client {
	return func(dial func() *load.Conn) load.TimedOp {
		c := dial()
		return load.Timed(func(int) { c.Exchange(command) })
	}
}

func takesFreeLock(dial func() *load.Conn) load.TimedOp {
	c := dial()
	acquire := load.Timed(func(int) { c.Exchange([]string{"LOCK", "free", "owner", "60000"}) })
	return func(n int) time.Duration {
		took := acquire(n)
		c.Exchange([]string{"UNLOCK", "free", "owner"})
		return took
	}
}

func wakes(open func(waiting, other *load.Conn) load.Waiter) client {
	return func(dial func() *load.Conn) load.TimedOp {
		waiter := open(dial(), dial())
		return func(int) time.Duration { return waiter.Wake(blockTime) }
	}
}

type trips struct {
	withEtcd bool
	etcdLoad string           // the program
	systems  []*system.System // in the order of the columns
}

// Suite returns the benchmark of latency where the network dominates.
func Suite() runner.Suite {
	t := &trips{}
	return runner.Suite{
		Name:   "roundtrips",
		About:  "latency in round trips between nodes, beside the least possible and etcd",
		Page:   runner.ResultsPage,
		Rounds: 2,
		Before: true,
		Run:    t.run,
		Flags:  func(flags *flag.FlagSet) { flags.BoolVar(&t.withEtcd, "etcd", true, "compare with etcd") },
	}
}

func (t *trips) run(b *runner.B) {
	b.Section("Round trips", b.EtcdVersion())
	b.Text(tripsMethod, roundTrip, runner.Count(b.Rule.Min, "round"), b.Turn, longestPause, tripExpiries)
	t.start(b)
	columns := "operation | at | least possible"
	for _, sys := range t.systems {
		columns += " | " + sys.Name
	}
	b.Table(2, columns)
	for _, op := range operations {
		for _, at := range []role{leader, follower} {
			b.Run(fmt.Sprintf("%s at the %s", op.name, at), func(b *runner.B) { t.compare(b, op, at) })
		}
	}
	b.Text(leastPossible)
}

func (t *trips) start(b *runner.B) {
	setups := system.Coordd(3).Named("coordd").AndBefore(b)
	if t.withEtcd {
		t.etcdLoad = b.Build("bench/etcd", ".")
		setups = append(setups, system.Etcd().Named("etcd"))
	}
	var link delay.Link
	link.Set(roundTrip)
	for _, setup := range setups {
		setup.Link = &link
		sys := setup.Start(b)
		if sys.Kind == system.KindCoordd {
			sys.Leader().Do("SET", "key", load.Value)
			sys.Leader().Do("SADD", "pool", "a", "b", "c")
		}
		t.systems = append(t.systems, sys)
	}
}

// compare prints one line of the table.
func (t *trips) compare(b *runner.B, op operation, at role) {
	var turns []func() load.Sample
	for _, sys := range t.systems {
		turns = append(turns, func() load.Sample { return t.takeTurn(b, op, target{sys, at}) })
	}
	figures := ""
	for _, rounds := range runner.Rounds(b, turns...) {
		var latencies stats.Series
		for _, sample := range rounds {
			latencies = append(latencies, sample.Latencies...)
		}
		figures += fmt.Sprintf(" | %.2f", latencies.Median()/stats.Millis(roundTrip))
	}
	b.Row("%s | %s | %d%s", op.name, at, op.least[at], figures)
}

// takeTurn returns an empty sample if the system is not measured for the operation.
func (t *trips) takeTurn(b *runner.B, op operation, at target) load.Sample {
	isEtcd := at.sys.Kind == system.KindEtcd
	if isEtcd && op.etcdJob == "" {
		return load.Sample{}
	}
	return at.measure(b, func(node *system.Node) load.Sample {
		switch {
		case isEtcd:
			flags := []string{"-job", op.etcdJob, "-clients", strconv.Itoa(op.clients), "-pause", longestPause.String()}
			return load.Job(b, t.etcdLoad, node.Addr, flags...)(0, b.Turn)
		case op.expiry:
			return besideExpiry(b, node, tripExpiries, func() load.Sample { return op.run(b, node.Addr) })
		}
		return op.run(b, node.Addr)
	})
}

// run closes its connections, so that no subscriber is left for the next turn.
func (op operation) run(b *runner.B, addr string) load.Sample {
	var conns []*load.Conn
	dial := func() *load.Conn {
		c := load.Dial(b, addr)
		conns = append(conns, c)
		return c
	}
	var clients []load.TimedOp
	for range op.clients {
		clients = append(clients, op.client(dial))
	}
	sample := load.Independent(b, clients, longestPause, load.For(b.Turn))
	for _, c := range conns {
		c.Close()
	}
	return sample
}
