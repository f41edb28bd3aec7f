package main

import (
	"bytes"
	"fmt"
	"math"
	"slices"
)

// jobColumns of the tables of jobs: etcd, which redis-benchmark cannot speak to,
// stands beside the others there, and uhaha, which has none of them, does not.
var jobColumns = []string{redisAlone, redisReplicas, redis8Replicas, coorddOne, coorddThree, coorddFollower, etcdThree}

// jobsAt are the rows that are measured at one depth.
func jobsAt(depth int) (names []string) {
	for _, j := range jobs {
		if slices.Contains(j.depths, depth) {
			names = append(names, j.name)
		}
	}
	return names
}

// etcdJobs are the rows that etcd has too.
func etcdJobs() (names []string) {
	for _, j := range jobs {
		if j.etcd != "" {
			names = append(names, j.name)
		}
	}
	return names
}

func (r *report) renderJobs(b *bytes.Buffer) {
	fmt.Fprintf(b, "## Whole jobs\n\n"+
		"One load generator drives coordd and Redis; an operation is the whole job. Redis does LOCK + UNLOCK\n"+
		"by SET NX PX and a compare-and-delete by EVALSHA, RESERVE + ACK by BLMOVE and LREM; every EVAL compare-and-delete\n"+
		"finds its key and deletes it. etcd has its default settings and is driven by its own Go client, clientv3, with a\n"+
		"connection per client, to the leader; it does LOCK + UNLOCK by concurrency.Mutex.\n\n")
	for _, depth := range depths {
		names := jobsAt(depth)
		fmt.Fprintf(b, "Operations per second at -P %d; the spread between rounds is in parentheses.\n\n", depth)
		r.renderTable(b, depth, jobColumns, names, r.rate)
		fmt.Fprintf(b, "Ratio to %s in the same round.\n\n", baseline)
		r.renderTable(b, depth, jobColumns, names, func(id cell) string { return figure(r.results.ratio(id, baseline), "%.2f") })
		if depth == 1 {
			fmt.Fprintf(b, "Ratio to %s in the same round.\n\n", etcdThree)
			r.renderTable(b, depth, jobColumns, etcdJobs(), func(id cell) string { return figure(r.results.ratio(id, etcdThree), "%.2f") })
		}
		fmt.Fprintf(b, "Latency in ms: p50, p99.\n\n")
		r.renderTable(b, depth, jobColumns, names, r.latency)
	}
	r.renderLone(b)
	r.renderHandover(b)
}

// renderLone holds one client's write against what it has to wait for.
func (r *report) renderLone(b *bytes.Buffer) {
	sync, trip := millis(percentile(r.results.syncs, 0.5)), millis(percentile(r.results.trips, 0.5))
	least := 2*sync + trip
	fmt.Fprintf(b, "The median fdatasync took %.3f ms and the median loopback round trip %.3f ms. Two syncs in sequence\n"+
		"and one round trip take %.3f ms.", sync, trip, least)
	p50 := median(r.results.column(cell{loneClient, 1, coorddThree}, func(s sample) float64 { return s.p50Millis }))
	if ratio := p50 / least; !math.IsNaN(ratio) && !math.IsInf(ratio, 0) {
		fmt.Fprintf(b, " A single client's SET on %s takes %.1f times that.", coorddThree, ratio)
	}
	fmt.Fprintf(b, "\n\n")
}

func (r *report) renderHandover(b *bytes.Buffer) {
	fmt.Fprintf(b, "## Lock handoff\n\n%d clients contend for one lock in a loop. Latency runs from one client's release until the next\n"+
		"client learns of its grant; the rate is the inverse of the mean.\n\n"+
		"| | handoffs per second | p50, ms | p99, ms |\n| --- | ---: | ---: | ---: |\n", handoverWaiters)
	for _, name := range handoverRows() {
		id := cell{handover, 1, name}
		p50 := r.results.column(id, func(s sample) float64 { return s.p50Millis })
		p99 := r.results.column(id, func(s sample) float64 { return s.p99Millis })
		fmt.Fprintf(b, "| %s | %s | %s | %s |\n", name, r.rate(id), figure(median(p50), "%.2f"), figure(median(p99), "%.2f"))
	}
	fmt.Fprintln(b)
}

// handoverRows are the names of all ways to hand a lock over.
func handoverRows() (names []string) {
	for _, way := range lockWays {
		names = append(names, way.name)
	}
	return append(names, etcdHandover)
}
