//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// memberFaults change who belongs to the cluster. Who is removed is gone for good, and
// so is a majority when two are at once: those wait until everybody is well.
var memberFaults = []fault{
	{name: "replace", alone: true, what: "a node is killed and removed, and comes back on an empty folder", make: (*run).replace},
	{name: "join", what: "a further node joins", make: (*run).join},
	{name: "leave", alone: true, what: "and is killed and removed", make: (*run).leave},
	{name: "transfer", what: "the leader is asked to hand over", make: (*run).transfer},
}

// idOf asks a node for its id.
func (r *run) idOf(node int) (string, error) {
	reply, err := cluster.Do(r.Nodes[node].Addr, "CLUSTER", "MYID")
	if err == nil && reply.IsError() {
		err = errors.New(reply.Str)
	}
	return reply.Str, err
}

// forget has the cluster remove a node, through any that answers, and waits until no
// configuration has it any more. It ends with the run at the latest.
func (r *run) forget(id string) {
	for !r.ended() {
		for i := range r.nodes {
			reply, err := cluster.Do(r.Nodes[i].Addr, "CLUSTER", "FORGET", id)
			if err != nil || reply.IsError() {
				continue
			}
			if r.sharded {
				r.awaitReplacement(id)
				return
			}
			if r.lacks(i, id) {
				return
			}
		}
		time.Sleep(cluster.PollEvery)
	}
}

// lacks tells whether a node knows another one in no group any more.
func (r *run) lacks(node int, id string) bool {
	for group := 1; group <= r.groups; group++ {
		g, err := r.Nodes[node].Raft(group)
		if err != nil || slices.Contains(append(g.Voters, g.Nonvoters...), id) {
			return false
		}
	}
	return true
}

// votes requires that a node has a vote in every group. With placement it may have none.
func (r *run) votes(node int) error {
	if r.sharded {
		return r.answers(node)
	}
	id, err := r.idOf(node)
	for group := 1; group <= r.groups && err == nil; group++ {
		var g cluster.Raft
		if g, err = r.Nodes[node].Raft(group); err == nil && !slices.Contains(g.Voters, id) {
			err = fmt.Errorf("group %d: %s is not among the voters %v", group, id, g.Voters)
		}
	}
	return err
}

// replace is what an operator does with a node whose disk is gone.
func (r *run) replace() *injury {
	node, id := r.freeMember()
	if node < 0 {
		return nil
	}
	in := r.kill(node)
	if in == nil {
		return nil
	}
	in.heal = nil
	r.anew(in, node, id)
	return in
}

// freeMember is a node that nothing is done to, and its id; -1 where there is none.
func (r *run) freeMember() (node int, id string) {
	if node = r.free(); node < 0 {
		return -1, ""
	}
	id, err := r.idOf(node)
	if err != nil {
		return -1, ""
	}
	return node, id
}

// anew has a node that has ended begin again on an empty folder, when the others have
// forgotten it.
func (r *run) anew(in *injury, node int, id string) {
	in.well = r.votes
	in.beside = func() {
		r.forget(id)
		r.empty(node)
	}
	in.finish = func() { r.Nodes[node].Start(r) }
}

// empty removes all that a node's folder holds, for good: without the sync a loss of power
// could bring a part of it back. The folder may be a disk.
func (r *run) empty(node int) {
	dir, err := os.Open(r.Nodes[node].Dir)
	if err != nil {
		r.load.Fault("%s: %v", r.Nodes[node].Name, err)
		return
	}
	names, err := dir.Readdirnames(-1)
	for _, name := range names {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir.Name(), name)))
	}
	if err = errors.Join(err, dir.Sync(), dir.Close()); err != nil {
		r.load.Fault("%s: %v", r.Nodes[node].Name, err)
	}
}

// The spare node is the one behind the founders.
func (r *run) spare() int { return r.nodes }

// join counts the spare node for a majority before it has a vote.
func (r *run) join() *injury {
	node := r.spare()
	if r.away == nil || r.held[node] {
		return nil
	}
	in := &injury{what: r.names([]int{node}), nodes: []int{node}, well: r.votes, discharges: []func(){r.away}}
	r.away = nil
	r.members.SetMember(node, true)
	r.Nodes[node].Start(r)
	return in
}

// leave counts it until it surely is gone.
func (r *run) leave() *injury {
	node := r.spare()
	if r.away != nil || r.held[node] || r.votes(node) != nil {
		return nil
	}
	id, err := r.idOf(node)
	if err != nil {
		return nil
	}
	r.held[node], r.away = true, r.members.Hurt(node, true)
	r.Nodes[node].Kill(r)
	return &injury{
		what:   r.names([]int{node}),
		beside: func() { r.forget(id) },
		finish: func() {
			r.empty(node)
			r.members.SetMember(node, false)
			r.held[node] = false
		},
	}
}

// transfer asks any node to have the leader hand over. Nobody may notice.
func (r *run) transfer() *injury {
	node := r.free()
	if node < 0 {
		return nil
	}
	// That nobody has caught up is no fault.
	r.beside.Go(func() { _, _ = cluster.Do(r.Nodes[node].Addr, "SENTINEL", "FAILOVER", "mymaster") })
	return &injury{what: "the leader"}
}
