package main

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"time"

	"coordd/resp"
)

// WAITAOF 1 1 returns when the master and one replica have synced the client's writes. It is
// the closest that Redis comes to coordd's durability.
var waitAOF = []string{"WAITAOF", "1", "1", "0"}

// durableTime is the length of one measurement.
const durableTime = 1500 * time.Millisecond

// durableSet is the row of SETs that are on two nodes' disks when they are acknowledged.
const durableSet = "durable SET"

func (t turn) runDurable(ctx context.Context) error {
	for _, to := range t.order {
		if to.sys.lease || to.name != redis8Replicas && to.name != coorddThree {
			continue
		}
		if err := t.attempt(ctx, cell{durableSet, t.depth, to.name}, to.sys, func(ctx context.Context) (sample, error) {
			over, end := atMost(durableTime)
			defer end()
			s, err := load{clients: clients, depth: t.depth, requests: math.MaxInt, steps: set, over: over, waitAOF: to.sys.kind == redisKind}.run(ctx, to.addr)
			// Once other writes stop, Redis takes up to a second to answer WAITAOF. That tail is not counted.
			s.perSecond = float64(s.operations) / durableTime.Seconds()
			return s, err
		}); err != nil {
			return err
		}
	}
	return nil
}

// receiveWaitAOF checks that both the master and a replica have synced.
func receiveWaitAOF(c *resp.Client) error {
	r, err := receive(c)
	if err != nil {
		return err
	}
	if len(r.Elems) != 2 || r.Elems[0].Int < 1 || r.Elems[1].Int < 1 {
		return fmt.Errorf("WAITAOF did not confirm the master and a replica: %q", r.Append(nil, resp.RESP2))
	}
	return nil
}

func (r *report) renderDurable(b *bytes.Buffer) {
	fmt.Fprintf(b, "## Redis with WAITAOF\n\n"+
		"SET on %s, with `WAITAOF 1 1 0` sent in the same write as each command or pipeline. Both systems\n"+
		"then acknowledge only what two nodes have on disk, though a Redis failover can still lose it. One load generator drives\n"+
		"both, for %s per round. Latency is p50, p99 in ms.\n\n"+
		"| | Redis, per second | latency | %s, per second | latency | coordd / Redis |\n| --- | ---: | ---: | ---: | ---: | ---: |\n",
		redis8Replicas, durableTime, coorddThree)
	for _, depth := range depths {
		theirs, ours := cell{durableSet, depth, redis8Replicas}, cell{durableSet, depth, coorddThree}
		fmt.Fprintf(b, "| %d clients, -P %d | %s | %s | %s | %s | %s |\n", clients, depth,
			r.rate(theirs), r.latency(theirs), r.rate(ours), r.latency(ours), withSpread(r.results.ratios(ours, theirs), asRatio))
	}
	fmt.Fprintln(b)
}
