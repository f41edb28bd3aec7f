//go:build linux

package main

import (
	"slices"
	"strings"
	"time"

	"coordd/integration/cluster"
	"coordd/integration/network"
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
	{name: "mtu-leader", what: "the leader's link drops large packets", make: (*run).dropLargePackets},
	{name: "partition", what: "no majority: each node is alone", make: (*run).partition},
	{name: "bridge", what: "two nodes do not reach one another, but both a third", make: (*run).bridge},
	{name: "lost-replies", what: "requests to a node arrive, its answers are lost, and connections break", make: (*run).loseReplies},
	{name: "island", what: "the leader is alone, and is asked to remove all others", make: (*run).island},
	{name: "delay", what: "all messages late, each stream by times of its own", make: (*run).delay},
	{name: "loss", what: "messages that are sent again, and connections that break", make: (*run).lose},
	{name: "reorder", what: "connections break for who sends, and what he sent comes behind what he says on the next",
		make: func(r *run) *injury { return r.disturb(network.Effect{Stray: 0.03}) }},
	{name: "repeat", what: "answers are lost with their connections, so that what has arrived is sent again",
		make: func(r *run) *injury { return r.disturb(network.Effect{Unheard: 0.03}) }},
}

// anyone draws a founder.
func (r *run) anyone() int { return r.rand.IntN(r.nodes) }

// cut is a cut that the connections outlive, or do not.
func (r *run) cut() network.Effect { return network.Effect{Cut: true, Sever: r.rand.IntN(2) == 0} }

// isolate cuts off what a node sends, what is sent to it, or both.
func (r *run) isolate(node int, sends, gets bool) *injury {
	if node < 0 {
		return nil
	}
	in, e := r.injure(false, node), r.cut()
	in.lasts = r.lasting()
	in.heal = r.network.Impose(func(from, to int) network.Effect {
		if from == node && sends || to == node && gets {
			return e
		}
		return network.Effect{}
	})
	return in
}

// dropLargePackets can stall every node until the leader has stepped down.
func (r *run) dropLargePackets() *injury {
	node := r.leader()
	if node < 0 {
		return nil
	}
	in := r.injure(false, r.rand.Perm(r.nodes)...)
	in.lasts = longest
	in.heal = r.network.Impose(func(from, to int) network.Effect { return network.Effect{SmallMTU: from == node || to == node} })
	return in
}

func (r *run) partition() *injury {
	in, e := r.injure(false, r.rand.Perm(r.nodes)...), r.cut()
	in.lasts = r.lasting()
	in.heal = r.network.Impose(func(_, _ int) network.Effect { return e })
	return in
}

func (r *run) bridge() *injury {
	pair := r.rand.Perm(r.nodes)[:2]
	in, e := r.injureLink(pair...), r.cut()
	in.lasts = r.lasting()
	in.heal = r.network.Impose(func(from, to int) network.Effect {
		if slices.Contains(pair, from) && slices.Contains(pair, to) {
			return e
		}
		return network.Effect{}
	})
	return in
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

// loseReplies makes nodes send again what has arrived.
func (r *run) loseReplies() *injury {
	node := r.anyone()
	in := r.injure(false, node)
	in.lasts = r.between(shortest, usual)
	in.heal = r.network.Impose(func(from, _ int) network.Effect {
		return network.Effect{Deaf: from == node}
	})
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

// delay hurts nobody: it is shorter than any timeout.
func (r *run) delay() *injury {
	return r.disturb(network.Effect{Delay: r.between(time.Millisecond, 40*time.Millisecond), Jitter: r.between(time.Millisecond, 60*time.Millisecond)})
}

// lose hurts nobody either: what is lost is sent again, and who loses a connection
// makes another.
func (r *run) lose() *injury { return r.disturb(network.Effect{Stall: 0.05, Break: 0.005}) }

// disturb is for what all nodes can put up with, and no client may notice but by a pause.
func (r *run) disturb(e network.Effect) *injury {
	return &injury{lasts: r.between(shortest, 2*usual), heal: r.network.Impose(func(_, _ int) network.Effect { return e })}
}
