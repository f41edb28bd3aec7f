//go:build linux

package main

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"coordd/internal/health"
	"coordd/internal/testing/testrig/cluster"
)

const (
	minReplicas     = 3
	deadNodeTimeout = 5 * time.Second // the longer outages of other faults exceed it too
)

// placementFaults make the rebalancer move replicas. They exclude each other, because a
// dead node keeps its replicas if every node is needed.
var placementFaults = []fault{
	{name: "replicas", what: "the number of replicas per group changes", sharded: true, make: (*run).changeReplicas},
	{name: "dead-node", what: "kill -9 of a node, which stays down until its replicas are replaced", sharded: true, alone: true, make: (*run).deadNode},
}

func (r *run) changeReplicas() *injury {
	if r.placing {
		return nil
	}
	count := minReplicas
	if r.replicas == minReplicas {
		count += 1 + r.rand.IntN(r.nodes-minReplicas)
	}
	r.placing, r.replicas = true, count
	return &injury{what: fmt.Sprint(count, " per group"), beside: func() { r.requestReplicas(count) }, finish: func() { r.placing = false }}
}

func (r *run) requestReplicas(count int) {
	r.untilAnyNode(fmt.Sprint("accept ", count, " replicas"), func(n *cluster.Node) bool {
		reply, err := cluster.Do(n.Addr, "CLUSTER", "REPLICATION-FACTOR", strconv.Itoa(count))
		return err == nil && !reply.IsError()
	})
}

func (r *run) deadNode() *injury {
	node, id := r.freeMember()
	if node < 0 || r.placing {
		return nil
	}
	r.placing, r.replicas = true, minReplicas
	r.requestReplicas(minReplicas)
	in := r.kill(node)
	in.heal = nil
	in.beside = func() { r.awaitReplacement(id) }
	in.finish = func() {
		r.Nodes[node].Start(r)
		r.placing = false
	}
	return in
}

// awaitReplacement waits until every data group has enough voters, none of them id.
func (r *run) awaitReplacement(id string) {
	r.untilAnyNode("replace the replicas of "+id, func(n *cluster.Node) bool {
		status, err := n.Report()
		return err == nil && !slices.ContainsFunc(status.Groups[1:], func(g health.Group) bool {
			return !g.Available || g.Voters < minReplicas || slices.ContainsFunc(g.Replicas, func(r health.Replica) bool { return r.Node == id })
		})
	})
}

// untilAnyNode tries the founders in turn. Its limit outlasts a period of faults.
func (r *run) untilAnyNode(what string, try func(*cluster.Node) bool) {
	next := 0
	if !r.within(cluster.ReshardWithin, func() { time.Sleep(lookPause) }, func() bool {
		next++
		return r.ended() || try(r.Nodes[next%r.nodes])
	}) {
		r.load.Fault("the cluster did not %s", what)
	}
}
