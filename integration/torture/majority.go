//go:build linux

package main

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"coordd/integration/cluster"
	"coordd/resp"
	"coordd/ring"
)

const (
	majorityWithin = 30 * time.Second // for a healed majority to serve
	probeTimeout   = 2 * time.Second

	majorityServes = "a healed majority serves" // in the report
)

// settleMajorityFirst is settle, but first heals only a majority and requires it to serve.
// Healing everything at once would let the other nodes rescue one that is stuck.
func (r *run) settleMajorityFirst() {
	r.healIf(func(in *injury) bool { return len(in.nodes) == 0 }) // these are not meant to affect clients
	r.outlastFullInjuries()
	if chosen := r.chooseMajority(); chosen != nil && !r.wrong() {
		defer r.network.Exempt(chosen)()
		r.healProcesses(chosen)
		r.excuseOutsiders(chosen)
		r.requireService(chosen)
	}
	r.settle()
}

// outlastFullInjuries waits until every injury may be healed, and heals none.
func (r *run) outlastFullInjuries() {
	tooEarly := func(in *injury) bool { return in.full && time.Now().Before(in.until) }
	for slices.ContainsFunc(r.active, tooEarly) && !r.wrong() {
		r.requireAlive()
		r.wait(lookEvery)
	}
}

// chooseMajority draws voters that are a majority however the membership changes in progress
// end, or returns nil if there are too few. With a placement any two nodes may be the majority
// of a group, so it leaves out only one.
func (r *run) chooseMajority() (chosen []int) {
	members := r.members.Count()
	size := members/2 + 1
	if r.sharded {
		size = members - 1
	}
	for _, i := range r.rand.Perm(len(r.Nodes)) {
		if !r.canBeHealed(i) {
			continue
		}
		if chosen = append(chosen, i); len(chosen) == size {
			return chosen
		}
	}
	return nil
}

// canBeHealed is false for a node that may have no vote, or that stays down until the cluster
// has done something about it.
func (r *run) canBeHealed(node int) bool {
	if r.joins[node].Load() || node == r.spare() && r.away != nil {
		return false
	}
	at := slices.IndexFunc(r.active, func(in *injury) bool { return in.process && slices.Contains(in.nodes, node) })
	if at >= 0 {
		return r.active[at].heal != nil
	}
	return r.Nodes[node].Running()
}

// healProcesses heals what was done to the processes and disks of the chosen nodes.
func (r *run) healProcesses(chosen []int) {
	r.healIf(func(in *injury) bool { return in.process && in.within(chosen) })
	var left []string
	for _, in := range r.active {
		if !in.within(chosen) {
			left = append(left, in.name+" of "+r.names(in.nodes))
		}
		for _, i := range chosen {
			if in.healNode != nil {
				in.healNode(i)
			}
		}
	}
	r.Logf("healing only %s; in place outside them: %q", r.names(chosen), left)
}

// excuseOutsiders counts the other nodes as hurt if a chosen node has a link fault. That now
// lasts between it and them only, so it may go on leading a group that they cannot reach.
func (r *run) excuseOutsiders(chosen []int) {
	if !slices.ContainsFunc(r.active, func(in *injury) bool { return in.onLinksOf(chosen) }) {
		return
	}
	for i := range r.Nodes {
		if !slices.Contains(chosen, i) && !r.held[i] && r.canBeHealed(i) {
			in := r.injureLink(i)
			in.name = "exclusion"
			r.active = append(r.active, in)
		}
	}
}

func (in *injury) onLinksOf(nodes []int) bool {
	return !in.process && slices.ContainsFunc(in.nodes, func(i int) bool { return slices.Contains(nodes, i) })
}

// faultsReachOutside reports whether a fault is in place on another node or on a link to one.
// That includes a node that is joining, which excuseOutsiders skips but which may come to lead.
func (r *run) faultsReachOutside(chosen []int) bool {
	return slices.ContainsFunc(r.active, func(in *injury) bool { return !in.within(chosen) || in.onLinksOf(chosen) })
}

// within reports whether the injury names no node besides these.
func (in *injury) within(nodes []int) bool {
	return !slices.ContainsFunc(in.nodes, func(i int) bool { return !slices.Contains(nodes, i) })
}

func (r *run) requireService(chosen []int) {
	var err error
	began := time.Now()
	served := r.within(majorityWithin, func() { r.wait(lookEvery) }, func() bool {
		r.requireAlive()
		err = r.serves(chosen)
		return err == nil || r.wrong()
	})
	switch {
	case served:
		r.Logf("the majority serves after %v", time.Since(began).Round(time.Millisecond))
		r.report.Checks[majorityServes]++
	case r.upgrading && slices.ContainsFunc(chosen, func(i int) bool { return r.Nodes[i].Binary == r.old }):
		r.Logf("the majority does not serve, which the old binary does not guarantee: %v", err)
		r.report.Checks["an old majority is stuck"]++
	case r.sharded && r.isMinorityOfAGroup(chosen):
		r.Logf("the healed nodes are a minority of some group: %v", err)
	default:
		r.Fatalf("%v after %s were healed: %v; %s", majorityWithin, r.names(chosen), err, r.complaints())
	}
}

// serves requires a write in every group, and then a linearizable read of all groups, which
// shows that a node has caught up. Each chosen node must manage both, unless a group is led by
// a node that is still injured: Raft keeps a leader that only some can reach, so then it is
// enough that each write succeeds at one node.
func (r *run) serves(chosen []int) error {
	keys := r.probeKeys()
	failures := make([][]error, len(keys))
	var writes sync.WaitGroup
	for k, key := range keys {
		writes.Go(func() { failures[k] = r.probeAll(chosen, "INCR", key) })
	}
	writes.Wait()
	for _, errs := range failures {
		if !slices.Contains(errs, nil) {
			return errors.Join(errs...)
		}
	}
	missed := errors.Join(append(slices.Concat(failures...), r.probeAll(chosen, "DBSIZE")...)...)
	if missed != nil && r.followsInjuredLeader(chosen) {
		return nil
	}
	return missed
}

// probeKeys returns a key of each group. During a reshard they only spread over the slots.
func (r *run) probeKeys() (keys []string) {
	groups := r.groups
	if r.sharded {
		groups = maxGroups
	}
	for i, owners := 0, ring.New(groups); len(keys) < groups; i++ {
		if key := fmt.Sprint("torture:majority:", i); owners.Owner(ring.SlotOf(key)) == len(keys)+1 {
			keys = append(keys, key)
		}
	}
	return keys
}

// probeAll returns the result of each node. Probes run concurrently: one after another they could
// use up majorityWithin, and failures from the first seconds would decide.
func (r *run) probeAll(nodes []int, args ...string) []error {
	errs := make([]error, len(nodes))
	var probes sync.WaitGroup
	for i, node := range nodes {
		probes.Go(func() { errs[i] = r.probe(node, args...) })
	}
	probes.Wait()
	return errs
}

// probe requires an integer reply.
func (r *run) probe(node int, args ...string) error {
	c, err := cluster.Dial(r.Nodes[node].Addr)
	if err != nil {
		return err
	}
	defer c.Close()
	c.Timeout = probeTimeout
	if reply, err := c.Do(args...); err != nil || reply.Kind != resp.IntKind {
		return fmt.Errorf("%s: %q: %q, %v", r.Nodes[node].Name, args, reply.Str, err)
	}
	return nil
}

// followsInjuredLeader reports whether a chosen node follows a leader that is not chosen,
// while a fault is in place on such a node or on a link to it.
func (r *run) followsInjuredLeader(chosen []int) bool {
	if !r.faultsReachOutside(chosen) {
		return false
	}
	ids, views := r.raftViews(chosen)
	return len(ids) == len(chosen) && slices.ContainsFunc(views, func(g cluster.Raft) bool { return g.Leader != "" && !slices.Contains(ids, g.Leader) })
}

// isMinorityOfAGroup is possible with a placement: a group that was added during faults may
// have only one or two voters.
func (r *run) isMinorityOfAGroup(chosen []int) bool {
	ids, views := r.raftViews(chosen)
	return len(ids) == len(chosen) && slices.ContainsFunc(views, func(g cluster.Raft) bool {
		return len(g.Voters) < minReplicas && slices.ContainsFunc(g.Voters, func(id string) bool { return !slices.Contains(ids, id) })
	})
}

// raftViews returns the IDs of those nodes that answer, and their views of all data groups.
func (r *run) raftViews(nodes []int) (ids []string, views []cluster.Raft) {
	for _, i := range nodes {
		id, err := r.idOf(i)
		if err != nil {
			continue
		}
		ids = append(ids, id)
		for group := 1; group <= max(r.groups, maxGroups); group++ {
			if g, err := r.Nodes[i].Raft(group); err == nil {
				views = append(views, g)
			}
		}
	}
	return ids, views
}
