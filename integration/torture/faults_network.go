//go:build linux

package main

import (
	"slices"
	"strings"

	"coordd/internal/testing/testrig/cluster"
)

// networkFaults are done to what nodes send to one another. Clients reach their
// nodes all the while.
var networkFaults = []fault{
	{name: "isolate-leader", what: "nothing goes to the leader or comes from it", make: func(r *run) *injury { return r.isolate(r.leader(), true, true) }},
	{name: "isolate-one", what: "the same with any node", make: func(r *run) *injury { return r.isolate(r.anyone(), true, true) }},
	{name: "dumb-leader", what: "one way: nothing comes from the leader", make: func(r *run) *injury { return r.isolate(r.leader(), true, false) }},
	{name: "deaf-leader", what: "one way: nothing goes to the leader", make: func(r *run) *injury { return r.isolate(r.leader(), false, true) }},
	{name: "dumb-one", what: "one way: nothing comes from any one node", make: func(r *run) *injury { return r.isolate(r.anyone(), true, false) }},
	{name: "deaf-one", what: "one way: nothing goes to any one node", make: func(r *run) *injury { return r.isolate(r.anyone(), false, true) }},
	{name: "partition", what: "no majority: each node is alone", make: (*run).partition},
	{name: "bridge", what: "two nodes do not reach one another, but both a third", make: (*run).bridge},
	{name: "island", what: "the leader is alone, and is asked to remove all others", make: (*run).island},
}

// anyone draws a founder.
func (r *run) anyone() int { return r.rand.IntN(r.nodes) }

// cut completes an injury with a cut, which closes its connections in half the cases.
func (r *run) cut(in *injury, blocks func(from, to int) bool) *injury {
	in.heal = r.network.Cut(blocks, r.rand.IntN(2) == 0)
	in.lasts = r.lasting()
	return in
}

// isolate cuts off what a node sends, what is sent to it, or both.
func (r *run) isolate(node int, sends, gets bool) *injury {
	if node < 0 {
		return nil
	}
	return r.cut(r.injure(false, node), func(from, to int) bool { return from == node && sends || to == node && gets })
}

func (r *run) partition() *injury {
	return r.cut(r.injure(false, r.rand.Perm(r.nodes)...), func(_, _ int) bool { return true })
}

func (r *run) bridge() *injury {
	pair := r.rand.Perm(r.nodes)[:2]
	return r.cut(r.injureLink(pair...), func(from, to int) bool { return slices.Contains(pair, from) && slices.Contains(pair, to) })
}

// injureLink is injure for nodes that keep a majority, but cannot reach some other node.
func (r *run) injureLink(nodes ...int) *injury {
	in := r.injure(false, nodes...)
	if r.sharded || r.groups > 1 {
		discharge, end := in.discharges[0], r.load.Clock.CutLink()
		in.discharges[0] = func() { discharge(); end() }
	}
	return in
}

// island lasts longer than requests may wait, so that what was asked for is over when
// it ends.
func (r *run) island() *injury {
	node := r.leader()
	if node < 0 {
		return nil
	}
	var others []string
	for i := range r.nodes {
		id, err := r.idOf(i)
		if i != node && err == nil {
			others = append(others, id)
		}
	}
	// One of two voters needs nobody else to stay, so the leader may append the removal and commit it later.
	if g, err := r.Nodes[node].Raft(1); err != nil || len(g.Voters) < 3 {
		others = nil
	}
	in := r.isolate(node, true, true)
	in.lasts, in.full = longest, true
	for _, id := range others {
		r.beside.Go(func() { r.askToForget(r.Nodes[node].Addr, id) }) // ends when the request does
	}
	return in
}

// askToForget asks a node that is alone to remove another; it must not agree.
func (r *run) askToForget(addr, id string) {
	if reply, err := cluster.Do(addr, "CLUSTER", "FORGET", id); err == nil && !reply.IsError() {
		r.load.Fault("a leader that was alone removed %s: %s", id, reply.Str)
	} else if err == nil && !strings.HasPrefix(reply.Str, "CLUSTERDOWN") && !strings.HasPrefix(reply.Str, "UNKNOWN") && !strings.HasPrefix(reply.Str, "ERR") {
		r.load.Fault("a leader that was alone answered CLUSTER FORGET with %s", reply.Str)
	}
}
