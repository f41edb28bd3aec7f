// Command bench measures coordd beside real Redis, etcd and uhaha on one machine,
// and writes a page of figures and ratios, with charts. The load is
// redis-benchmark where that can express it, otherwise a loop of its own, and for
// etcd etcd's own Go client, in bench/etcd, a module of its own, as bench/uhaha is.
//
// It starts these systems on loopback: Redis alone, Redis and Redis 8 with two
// replicas each, coordd with one node, with three, and with three that read by lease, etcd with three
// nodes, and uhaha's example kvdb with three. Every Redis
// runs with appendfsync always, because coordd acknowledges nothing that is not on
// disk.
//
// All systems stay up for all rounds and take turns at every measurement, so that
// a slow minute of the machine falls on all of them. What needs the machine for
// itself comes after the rounds: 1,000,000 keys and snapshots.
//
//	go run ./bench            five rounds, writes bench/RESULTS.md and bench/charts
//	go run ./bench -quick     one short round, to standard output
//	go run ./bench -scale all how cost grows, writes bench/SCALE-RESULTS.md
//	go run ./bench -slow      slow disks and links (slow.go), writes bench/SLOW-RESULTS.md
//	go run ./bench -failover  the loss of a leader (failover.go), writes bench/FAILOVER.md
//
// Reading order: main.go (the flow), systems.go, etcd.go and uhaha.go (what is
// started), run.go (what is measured: workload.go by redis-benchmark, jobs.go and
// handover.go by load.go), large.go, crowd.go and pauses.go (what comes
// after the rounds), results.go, cost.go, summary.go, report.go and charts.go (what is written).
// growth.go and its neighbours are how cost grows. growth_notes.go explains each series.
package main
