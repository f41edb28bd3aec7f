// Command bench measures coordd beside Redis, etcd and uhaha on one machine, and writes a page of
// figures and ratios. The load is redis-benchmark where that can express it, and otherwise a loop
// of its own, BullMQ, or etcd's Go client in the module bench/etcd. Every Redis runs with
// appendfsync always, because coordd acknowledges nothing that is not on disk.
//
// The main benchmark is a list of rows. Each starts its own systems on loopback, which take turns
// so that a slow minute of the machine affects all of them, until the row's ratios are precise or
// its time is over. The phases follow: 1,000,000 keys and snapshots.
//
//	go run ./bench             writes bench/RESULTS.md and its charts
//	go run ./bench -run script the rows whose names match, to standard output
//	go run ./bench -before OLD every row also on the binary OLD, to standard output
//	go run ./bench -quick      one round of the summary's rows, to standard output
//	go run ./bench -scale all  how cost grows (growth.go), writes bench/SCALE-RESULTS.md
//	go run ./bench -slow       slow disks and links (slow.go), writes bench/SLOW-RESULTS.md
//	go run ./bench -failover   the loss of a leader (failover.go), writes bench/FAILOVER.md
//
// Reading order: compare.go (the flow), rows.go (what is compared), run.go (a row), runner.go (a
// turn), the loads in workload.go, steps.go, handover.go and bullmq.go, the phases in large.go,
// crowd.go and pauses.go, and report.go (the page).
package main
