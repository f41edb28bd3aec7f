package compare

import (
	"slices"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
)

// contender is a system and the load that it gets.
type contender struct {
	system.Setup
	driver   driver
	follower bool // the load goes to a follower
}

// on gives all systems the same load.
func on(d driver, setups ...system.Setup) (all []contender) {
	for _, s := range setups {
		all = append(all, contender{Setup: s, driver: d})
	}
	return all
}

// metric is a figure of one turn, by which systems are compared.
type metric = func(load.Sample) float64

func rate(s load.Sample) float64 { return s.PerSecond }
func cpu(s load.Sample) float64  { return s.Cost.Total }

// row is one comparison: of its first contender, which is coordd, with each of the others.
type row struct {
	name       string
	deciding   metric // rounds are added until its ratios are precise
	contenders []contender
	primary    bool // it is in the first table
}

// readmeRows are those from which the README takes its figures.
var readmeRows = []string{
	"3 nodes: SET -P 1", "3 nodes: SET -P 16", "3 nodes: GET -P 1", "3 nodes: GET -P 16", "3 nodes: lock script -P 16",
	"durable: SET -P 1", "durable: SET -P 16", "linearizable: GET -P 1", "LOCK and UNLOCK",
}

// effort multiplies the row's time, and the rounds that it may still take when that is over.
func (r row) effort() int {
	if slices.Contains(readmeRows, r.name) {
		return 2
	}
	return 1
}

// weight is the row's share of the time.
func (r row) weight() int { return r.effort() * len(r.contenders) }

var (
	depths        = []int{1, 16}
	coordd, redis = system.Coordd(3), system.Redis(2)
	redis8        = redis.Named("Redis 8, 2 replicas")
	durableRedis  = redis.Named("Redis 8, WAITAOF")
)

// needsRedis8 reports whether the contender runs the binary of -redis8.
func (c contender) needsRedis8() bool { return c.Name == redis8.Name || c.Name == durableRedis.Name }

func primaryRows() (all []row) {
	add := func(size string, d driver, setups []system.Setup, deciding metric) {
		all = append(all, row{name: size + ": " + d.name, deciding: deciding, contenders: on(d, setups...), primary: true})
	}
	for _, w := range []workload{lock, hset, set} {
		add("1 node", w.at(16), []system.Setup{system.Coordd(1), system.Redis(0)}, cpu)
	}
	replicated := []system.Setup{coordd, redis, redis8}
	for _, w := range []workload{lock, limiter, job, set, hset, get} {
		add("3 nodes", w.at(16), replicated, rate)
	}
	add("3 nodes", set.at(1), replicated, rate)
	add("3 nodes", get.at(1), replicated, rate)
	add("16 groups", set.at(1), []system.Setup{coordd.Sharded(16, 0).Named("coordd, 16 groups"), coordd.Named("coordd, 1 group")}, rate)
	add("3 nodes", bullMQ, replicated, rate)
	return all
}

func secondaryRows() (all []row) {
	add := func(name string, contenders ...[]contender) {
		all = append(all, row{name: name, deciding: rate, contenders: slices.Concat(contenders...)})
	}
	throughFollower := func(d driver) []contender {
		return []contender{{Setup: coordd.Named("coordd, through a follower"), driver: d, follower: true}}
	}
	etcd, uhaha := system.Etcd(), system.Setup{Kind: system.KindUhaha} // see provide
	leaseReads := system.Coordd(3, "--reads", "lease").Named("coordd, --reads lease")
	add("others: SET -P 16", on(set.at(16), coordd), throughFollower(set.at(16)), on(set.at(16), uhaha))
	add("others: GET -P 16", on(get.at(16), coordd), throughFollower(get.at(16)), on(get.at(16), leaseReads))
	add("durable: SET -P 1",
		on(timed(load.Clients, load.Set(1, load.Keyspace)), coordd),
		on(timed(load.Clients, setAndWaitAOF(1)).withPrompts(), durableRedis),
		on(etcdJob("set", load.Clients), etcd))
	add("durable: SET -P 16",
		on(timed(load.Clients, load.Set(16, load.Keyspace)), coordd),
		on(timed(load.Clients, setAndWaitAOF(16)).withPrompts(), durableRedis))
	add("linearizable: GET -P 1",
		on(timed(load.Clients, load.Get(1, 1), load.SetKey(0)), coordd),
		on(etcdJob("get", load.Clients), etcd))
	add("one client: SET", on(timed(1, load.Set(1, load.Keyspace)), coordd, redis), on(etcdJob("set", 1), etcd))
	for _, w := range writes {
		add("write: "+w.name, on(w.at(1), coordd, redis))
	}
	add("write: LPUSH and RPOP", on(pushAndPop, coordd, redis))
	for _, w := range polls {
		add("poll: "+w.name, on(w.at(1), coordd, redis))
	}
	add("PICK", on(pick.at(1), coordd), on(roundRobin.at(1), redis))
	add("LPUSH, RESERVE and ACK -P 16", on(reservedJobs, coordd), on(movedJobs, redis.Named("Redis, LMOVE and LREM")))
	add("SCHEDULE -P 16", on(schedule.at(16), coordd), on(addDue.at(16), redis.Named("Redis, ZADD")))
	add("LOCK and UNLOCK",
		on(nativeLock.uncontended(), coordd),
		on(polledLock.uncontended(), redis, redis8),
		on(durableLock.uncontended().withPrompts(), durableRedis),
		on(etcdJob("lock", load.Clients), etcd))
	add("lock handoff",
		on(waitingLock.handoff(), coordd),
		on(polledLock.handoff(), redis.Named("Redis, polled every 5 ms")),
		on(tokenLock.handoff(), redis.Named("Redis, BLPOP of a token")),
		on(etcdJob("handoff", handoffClients), etcd))
	return all
}

// chosenRows returns the rows that the flags select, in the order in which they are measured.
// Primary rows are last, so that they get the time that the others leave. -quick has only those.
func chosenRows(b *runner.B, hasRedis8 bool) (chosen []row) {
	for _, r := range slices.Concat(secondaryRows(), primaryRows()) {
		r.contenders = slices.DeleteFunc(r.contenders, func(c contender) bool { return c.needsRedis8() && !hasRedis8 })
		if len(r.contenders) < 2 || !b.Selects(r.name) || b.Quick && !b.Filtered() && !r.primary {
			continue
		}
		if b.Before != "" {
			first := r.contenders[0]
			r.contenders = append(r.contenders, contender{Setup: first.Before(b), driver: first.driver})
		}
		chosen = append(chosen, r)
	}
	return chosen
}
