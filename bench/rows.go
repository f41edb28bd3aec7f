package main

import (
	"fmt"
	"slices"
)

// setup describes a system to start.
type setup struct {
	name     string
	kind     kind
	nodes    int
	groups   int      // of coordd; 0: the default
	settings []string // of coordd
	follower bool     // the load goes to a follower
	other    bool     // run the other binary: that of -before for coordd, or of -redis8
}

var (
	oneCoordd     = setup{name: coorddOne, nodes: 1}
	threeCoordd   = setup{name: coorddThree, nodes: 3}
	throughPeer   = setup{name: "coordd, through a follower", nodes: 3, follower: true}
	leaseReads    = setup{name: "coordd, --reads lease", nodes: 3, settings: []string{"--reads", "lease"}}
	sixteenGroups = setup{name: "coordd, 16 groups", nodes: 3, groups: 16}
	oneRedis      = setup{name: redisAlone, kind: redisKind, nodes: 1}
	threeRedis    = setup{name: redisReplicas, kind: redisKind, nodes: 3}
	threeRedis8   = setup{name: "Redis 8, 2 replicas", kind: redisKind, nodes: 3, other: true}
	threeEtcd     = setup{name: etcdThree, kind: etcdKind, nodes: 3}
	threeUhaha    = setup{name: uhahaThree, kind: uhahaKind, nodes: 3}
)

func (s setup) named(name string) setup {
	s.name = name
	return s
}

// isBefore reports whether the system runs the binary of -before.
func (s setup) isBefore() bool { return s.kind == coorddKind && s.other }

// contender is a system and the load that it gets.
type contender struct {
	setup
	driver driver
}

// on gives all systems the same load.
func on(d driver, setups ...setup) (all []contender) {
	for _, s := range setups {
		all = append(all, contender{s, d})
	}
	return all
}

// metric is a figure of one turn, by which systems are compared.
type metric struct {
	name  string
	value func(sample) float64
	own   bool // it is a ratio in itself, and so is compared only with -before
}

var (
	rateMetric = metric{name: "rate", value: func(s sample) float64 { return s.perSecond }}
	cpuMetric  = metric{name: "CPU time", value: func(s sample) float64 { return s.cost.total }}
	tailMetric = metric{name: "p99 to p50", value: func(s sample) float64 { return s.p99Millis / s.p50Millis }, own: true}

	byRate = []metric{rateMetric}
	byCPU  = []metric{cpuMetric}
)

// row is one comparison: of its first contender, which is coordd, with each of the others.
type row struct {
	name       string
	deciding   []metric // rounds are added until their ratios are precise
	contenders []contender
	primary    bool // it is in the summary, and gets more time
	needsNode  bool
}

// memoryRow is the row whose peak RSS is in the summary.
const memoryRow = "3 nodes: SET -P 16"

func primaryRows() []row {
	var all []row
	add := func(name string, deciding []metric, d driver, setups ...setup) {
		all = append(all, row{name: name, deciding: deciding, contenders: on(d, setups...), primary: true})
	}
	for _, w := range []workload{lockWorkload, hsetWorkload, setWorkload} {
		add(fmt.Sprintf("1 node: %s -P 16", w.name), byCPU, w.at(16), oneCoordd, oneRedis)
	}
	for _, w := range []workload{lockWorkload, limiterWorkload, jobWorkload, setWorkload, hsetWorkload, getWorkload} {
		add(fmt.Sprintf("3 nodes: %s -P 16", w.name), byRate, w.at(16), threeCoordd, threeRedis)
	}
	add("3 nodes: SET -P 1", []metric{rateMetric, tailMetric}, setWorkload.at(1), threeCoordd, threeRedis)
	add("3 nodes: GET -P 1", byRate, getWorkload.at(1), threeCoordd, threeRedis)
	add("16 groups: SET -P 1", byRate, setWorkload.at(1), sixteenGroups, threeCoordd.named("coordd, 1 group"))
	return append(all, row{name: "3 nodes: BullMQ", deciding: byRate, contenders: on(bullMQ, threeCoordd, threeRedis), primary: true, needsNode: true})
}

func secondaryRows() []row {
	var all []row
	add := func(name string, contenders ...contender) {
		all = append(all, row{name: name, deciding: byRate, contenders: contenders})
	}
	add("others: SET -P 16", on(setWorkload.at(16), threeCoordd, throughPeer, threeRedis8, threeUhaha)...)
	add("others: GET -P 16", on(getWorkload.at(16), threeCoordd, throughPeer, leaseReads, threeRedis8)...)
	for _, depth := range depths {
		add(fmt.Sprintf("WAITAOF: SET -P %d", depth),
			contender{threeCoordd, timed(load{clients: clients, depth: depth, steps: set})},
			contender{threeRedis8, timed(load{clients: clients, depth: depth, steps: set, waitAOF: true})})
	}
	alone := timed(load{clients: 1, depth: 1, steps: set})
	add("one client: SET", contender{threeCoordd, alone}, contender{threeRedis, alone}, contender{threeEtcd, etcdDriver("set", 1)})
	add("PICK", contender{threeCoordd, pickWorkload.at(1)}, contender{threeRedis, roundRobinWorkload.at(1)})
	add("LOCK and UNLOCK",
		contender{threeCoordd, timed(load{clients: clients, depth: 1, steps: lockAndUnlock})},
		contender{threeRedis, timed(load{clients: clients, depth: 1, steps: setNXAndDelete}, unlockScript.load())},
		contender{threeEtcd, etcdDriver("lock", clients)})
	add("lock handoff",
		contender{threeCoordd, waitingLock.driver()},
		contender{threeRedis.named("Redis, polled every 5 ms"), polledLock.driver()},
		contender{threeRedis.named("Redis, BLPOP of a token"), tokenLock.driver()},
		contender{threeEtcd, withoutCost(etcdDriver("handover", handoverWaiters))})
	return all
}

// chosenRows returns the rows that the flags select, in the order in which they are measured.
// Primary rows are last, so that they get the time that the others leave.
func chosenRows(cfg config) (chosen []row) {
	for _, r := range slices.Concat(secondaryRows(), primaryRows()) {
		if cfg.redis8 == "" {
			r.contenders = slices.DeleteFunc(r.contenders, func(c contender) bool { return c.kind == redisKind && c.other })
		}
		if len(r.contenders) < 2 || !cfg.selects(r.name, r.primary) {
			continue
		}
		if cfg.before != "" {
			before := r.contenders[0]
			before.name, before.other = coorddBefore, true
			r.contenders = append(r.contenders, before)
		}
		chosen = append(chosen, r)
	}
	return chosen
}

// weight is the row's share of the time.
func (r row) weight() int {
	if r.primary {
		return 3 * len(r.contenders)
	}
	return len(r.contenders)
}
