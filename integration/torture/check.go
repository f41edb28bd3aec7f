//go:build linux

package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// answers requires a linearizable read at a node, which it can give only when a
// leader is known and its own state has caught up.
func (r *run) answers(node int) error {
	c, err := cluster.Dial(r.Nodes[node].Addr)
	if err != nil {
		return err
	}
	defer c.Close()
	c.Timeout = writeWait / 3
	reply, err := c.Do("DBSIZE")
	if err == nil && reply.Kind != resp.IntKind {
		err = errors.New(reply.Str)
	}
	return err
}

// requireAlive notices processes that have ended without anybody's doing.
func (r *run) requireAlive() {
	for i, n := range r.Nodes {
		if !n.Running() && !r.held[i] && (i != r.spare() || r.away == nil) {
			r.Fatalf("%s has ended by itself:\n%s", n.Name, lastLines(n.Log(), 20))
		}
	}
}

func lastLines(text string, n int) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

// settle heals everything and waits until everybody is well. That nobody is before
// long is a fault of its own.
func (r *run) settle() {
	for _, in := range r.active {
		if !in.full {
			in.until = time.Time{}
		}
	}
	for len(r.active) > 0 && !r.wrong() {
		r.healDue(time.Now())
		r.requireAlive()
		r.wait(lookEvery)
	}
	began := time.Now()
	looked := began
	for r.sick.Load() > 0 && !r.wrong() {
		r.requireAlive()
		r.wait(lookEvery)
		if r.load.Board.StoodStill(looked) {
			looked = time.Now()
		}
		if time.Since(looked) > wellAfter {
			r.Fatalf("%v after everything was healed: %v", wellAfter, r.complaints())
		}
	}
	r.Logf("everybody is well after %v", time.Since(began).Round(time.Millisecond))
}

// complaints are what each node says of itself. One that does not answer is ended, and
// its log tells why.
func (r *run) complaints() string {
	var all []string
	for i, n := range r.Nodes {
		if i == r.spare() && r.away != nil {
			continue
		}
		silent := r.answers(i)
		g, err := n.Raft(1)
		all = append(all, fmt.Sprintf("%s: %v, %+v %v", n.Name, silent, g, err))
		if silent != nil {
			n.EndWithGoroutines(writeWait)
		}
	}
	return strings.Join(all, "; ")
}

// check looks at a cluster that nothing ails: every node takes a write before long,
// the members are those that should be, and all hold the same.
func (r *run) check() {
	if r.wrong() {
		return
	}
	for i, n := range r.Nodes {
		if i == r.spare() && r.away != nil {
			continue
		}
		r.requireWrite(n)
	}
	r.checkBackup()
	if r.sharded {
		r.checkShards()
		return
	}
	leader := r.Leader(r)
	cluster.Poll(r, cluster.EqualWithin, "the members", func() error {
		for group := 1; group <= r.groups; group++ {
			g, err := leader.Raft(group)
			if want := r.members.Count(); err != nil || len(g.Voters) != want || len(g.Nonvoters) > 0 {
				return fmt.Errorf("group %d: %d members are wanted: voters %v, others %v; %v", group, want, g.Voters, g.Nonvoters, err)
			}
		}
		return nil
	})
	r.report.Checks["the members are right"]++
	r.requireFeatureVersion()
	r.load.Hold()
	defer r.load.Release()
	for g := 1; g <= r.groups; g++ {
		index, hash := r.RequireEqual(r, g)
		r.Logf("group %d: all nodes at index %d say state hash %s", g, index, hash)
		r.report.Checks["replicas are equal"]++
	}
}

// requireWrite requires that a write at a node goes through before long.
func (r *run) requireWrite(n *cluster.Node) {
	for {
		began := time.Now()
		reply, err := cluster.Do(n.Addr, "INCR", "torture:alive")
		took := time.Since(began)
		good := err == nil && reply.Kind == resp.IntKind && took < writeWait
		if !good && r.load.Board.StoodStill(began) {
			continue
		}
		if !good {
			r.Errorf("%s, when nothing ails the cluster: INCR answered %q, %v after %v", n.Name, reply.Str, err, took)
		}
		r.report.Checks["a write goes through"]++
		return
	}
}

// finish ends the run, however it went, judges what the clients saw, and tells.
func (r *run) finish() {
	close(r.over)
	r.beside.Wait()
	r.mended.Wait()
	if r.sharded {
		r.report.Sharding = r.resharder.counts()
	}
	v := r.load.Finish()
	for _, fault := range v.Faults {
		r.Errorf("%s", fault)
	}
	if r.Failed() {
		r.Logf("what the clients saw last is in %s", r.load.Keep())
	}
	r.report.Judged, r.report.Keys, r.report.Unknown, r.report.Refused = v.Judged, v.Keys, v.Unknown, v.Refused
	r.report.Undecided = v.Undecided
	_, r.report.Stills = r.load.Board.Stood()
}
