//go:build linux

package main

import (
	"fmt"
	"strings"
	"time"

	"coordd/integration/internal/faultfs"
)

// A fault is something that hurts a cluster.
type fault struct {
	name     string
	what     string // one line for those who choose
	alone    bool   // needs a cluster that nothing else ails
	needsOld bool   // needs another coordd
	disk     bool   // needs disks that can be broken
	sharded  bool   // needs --sharded

	// make makes it and tells what it did, nil when it cannot be made now. It
	// draws from r.rand, and injures before it hurts.
	make func(r *run) *injury
}

// faults is the registry. Those of a sort stand in a file of their own.
func faults() []fault {
	var all []fault
	for _, sort := range [][]fault{processFaults, networkFaults, memberFaults, diskFaults, upgradeFaults, placementFaults, clientFaults} {
		all = append(all, sort...)
	}
	return all
}

// missing says why a fault cannot be made in a run, "" when it can.
func (f *fault) missing(c *config) string {
	if f.needsOld && c.old == "" && !c.mixed {
		return "it needs --mixed or --old"
	}
	if f.sharded && !c.sharded {
		return "it needs --sharded"
	}
	if err := faultfs.Probe(); f.disk && err != nil {
		return err.Error()
	}
	return ""
}

func faultNamed(name string) *fault {
	for _, f := range faults() {
		if f.name == name {
			return &f
		}
	}
	return nil
}

func listFaults() string {
	var b strings.Builder
	for _, f := range faults() {
		fmt.Fprintf(&b, "  %-18s %s\n", f.name, f.what)
	}
	return b.String()
}

// An injury is a fault that was made. What becomes of it is done in the order of
// its fields; those that are nil are left out.
type injury struct {
	name  string        // of the fault
	what  string        // who was hurt; "" for everybody
	lasts time.Duration // until it is healed
	full  bool          // and not before, also when the run wants to see the cluster well

	heal   func()               // undoes it
	beside func()               // goes on with that on another goroutine, for as long as it takes
	finish func()               // and this ends it
	well   func(node int) error // what must hold, beside that a node answers, until clients may count on it

	nodes      []int    // clients of which may notice it
	process    bool     // nobody else may touch their processes until it is healed
	discharges []func() // by node
	until      time.Time
}

func (in *injury) String() string {
	who := in.what
	if who == "" {
		who = "everybody"
	}
	if in.lasts == 0 {
		return who
	}
	return fmt.Sprintf("%s, for %v", who, in.lasts.Round(time.Millisecond))
}

// healEach makes heal undo an injury node by node.
func (in *injury) healEach(heal func(node int)) {
	in.heal = func() {
		for _, i := range in.nodes {
			heal(i)
		}
	}
}

// injure says which nodes are about to be hurt, before they are.
func (r *run) injure(down bool, nodes ...int) *injury {
	in := &injury{nodes: nodes, what: r.names(nodes)}
	for _, i := range nodes {
		in.discharges = append(in.discharges, r.members.Hurt(i, down))
	}
	return in
}

// hold is injure for what is done to processes: until it is healed no other fault
// touches those, and that they end is no surprise.
func (r *run) hold(down bool, nodes ...int) *injury {
	in := r.injure(down, nodes...)
	in.process = true
	for _, i := range nodes {
		r.held[i] = true
	}
	return in
}

// between draws a time.
func (r *run) between(least, most time.Duration) time.Duration {
	return least + time.Duration(r.rand.Int64N(int64(most-least)))
}

// free draws a founder whose process nobody has touched, -1 if there is none.
func (r *run) free() int {
	for _, i := range r.rand.Perm(r.nodes) {
		if !r.held[i] {
			return i
		}
	}
	return -1
}

// leader is a founder that says it leads the target group and whose process nobody
// has touched, -1 if there is none now. Behind a partition there may be two.
func (r *run) leader() int {
	group := r.targetGroup()
	for i := range r.nodes {
		if r.held[i] {
			continue
		}
		if g, err := r.Nodes[i].Raft(group); err == nil && g.Role == "leader" {
			return i
		}
	}
	return -1
}

// follower is a founder that is no leader, -1 if there is none now.
func (r *run) follower() int {
	leader := r.leader()
	for _, i := range r.rand.Perm(r.nodes) {
		if i != leader && !r.held[i] {
			return i
		}
	}
	return -1
}

// majority draws as many founders as leave no majority.
func (r *run) majority() []int { return r.rand.Perm(r.nodes)[:r.nodes-r.nodes/2] }

// names lists nodes for people.
func (r *run) names(nodes []int) string {
	var names []string
	for _, i := range nodes {
		names = append(names, r.Nodes[i].Name)
	}
	return strings.Join(names, ", ")
}
