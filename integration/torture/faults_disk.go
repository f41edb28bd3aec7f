//go:build linux

package main

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"time"

	"coordd/integration/internal/faultfs"
	"coordd/integration/internal/harm"
)

// diskFaults are done to the disks of nodes, and to files of nodes that do not run.
var diskFaults = []fault{
	{name: "power-one", what: "kill -9 of any node, whose disk forgets what was not synced", disk: true,
		make: func(r *run) *injury { return r.losePower([]int{r.free()}) }},
	{name: "power-all", what: "the same of all nodes at once", disk: true,
		make: func(r *run) *injury { return r.losePower(r.rand.Perm(r.nodes)) }},
	{name: "fsync-error", what: "an fsync of a node's log fails once, and drops what it should have written", disk: true,
		make: func(r *run) *injury { return r.failSync(r.leaderOrAny(), faultfs.Logs) }},
	{name: "fsync-error-vote", what: "the same of a term or a vote, and the leader is killed", disk: true, make: (*run).failVote},
	{name: "fsync-hang", what: "fsync of a node's log hangs, now and then until the node ends", disk: true, make: (*run).hangSync},
	{name: "fsync-slow", what: "each fsync of a node takes longer; nobody may notice", disk: true, make: (*run).slowSync},
	{name: "full-log", what: "a node's disk is full for the log; the node ends", disk: true,
		make: func(r *run) *injury { return r.fillLog(r.leaderOrAny()) }},
	{name: "full-snapshots", what: "a node's disk is full for snapshots; nobody may notice", disk: true, make: (*run).fillSnapshots},
	{name: "damage", what: "a node is stopped, and starts with damaged files, or refuses and is replaced", alone: true, make: (*run).damage},
}

// mountDisks gives each node that has none a disk that can be broken, if a fault
// of the run needs one.
func (r *run) mountDisks() {
	if !r.needDisks() {
		return
	}
	for _, n := range r.Nodes[len(r.disks):] {
		disk, err := faultfs.Mount(n.Dir, faultfs.Options{StrictNames: r.rand.IntN(2) == 0})
		if err != nil {
			r.Fatal(err)
		}
		r.Cleanup(func() {
			if err := disk.Close(); err != nil {
				r.Errorf("%v", err)
			}
		})
		r.disks = append(r.disks, disk)
	}
}

func (c *config) needDisks() bool {
	for _, name := range c.faults {
		if faultNamed(name).disk {
			return true
		}
	}
	return false
}

func (r *run) leaderOrAny() int {
	if leader := r.leader(); leader >= 0 && r.rand.IntN(2) == 0 {
		return leader
	}
	return r.free()
}

// losePower kills nodes at once; of what was not synced some survives, or nothing.
func (r *run) losePower(nodes []int) *injury {
	in := r.killSome(nodes)
	if in == nil {
		return nil
	}
	for _, i := range in.nodes {
		r.forgetUnsynced(i)
	}
	return in
}

func (r *run) forgetUnsynced(node int) {
	var some *rand.Rand
	if r.rand.IntN(2) == 0 {
		some = r.rand
	}
	loss, err := r.disks[node].PowerLoss(some)
	if err != nil {
		r.Fatal(err)
	}
	r.Logf("the disk of %s lost %+v", r.Nodes[node].Name, loss)
}

// within waits until something is so, and tells whether it was before long. Time in
// which the machine itself stood still does not count.
func (r *run) within(limit time.Duration, wait func(), is func() bool) bool {
	for began := time.Now(); !is(); wait() {
		switch {
		case r.load.Board.StoodStill(began):
			began = time.Now()
		case time.Since(began) > limit:
			return false
		}
	}
	return true
}

// lookPause is between two looks at what takes a while.
const lookPause = 500 * time.Millisecond

// endsWithin is how long a node may take to end after its disk has failed.
const endsWithin = 60 * time.Second

// mayWait is said by a node that a full disk keeps from removing old entries. It needs not end.
var mayWait = regexp.MustCompile(`log compaction failed: .*no space left on device`)

// untilEnd has a node of whose disk a fault has struck end by itself, and only then
// start again. Its disk has forgotten what the node could not write.
func (r *run) untilEnd(in *injury, fault *faultfs.Fault, says string) {
	n := r.Nodes[in.nodes[0]]
	before := len(n.Log())
	in.heal = fault.Heal
	in.beside = func() {
		ended := func() bool { return !n.Running() }
		if fault.Hits() > 0 && !r.within(endsWithin, func() { time.Sleep(lookPause) }, ended) && !mayWait.MatchString(n.Log()[before:]) {
			r.load.Fault("%s goes on after a fault of its disk", n.Name)
		}
	}
	r.revive(in, says)
}

// revive starts the node of an injury again. If it ended by itself it has said why.
func (r *run) revive(in *injury, says string) {
	node := in.nodes[0]
	n := r.Nodes[node]
	in.finish = func() {
		if last := lastLines(n.Log(), 1); !n.Running() && !strings.Contains(last, says) {
			r.Errorf("%s said %q, and nothing of %q", n.Name, last, says)
		}
		n.Kill(r)
		r.forgetUnsynced(node)
		n.Start(r)
	}
}

func (r *run) failSync(node int, pattern string) *injury {
	if node < 0 {
		return nil
	}
	in := r.hold(true, node)
	in.lasts = r.lasting()
	r.untilEnd(in, r.disks[node].SyncError(pattern, 1), "input/output error")
	return in
}

// failVote has a follower be asked for a vote that it cannot write.
func (r *run) failVote() *injury {
	leader := r.leader()
	if leader < 0 {
		return nil
	}
	in := r.failSync(r.follower(), faultfs.Votes)
	if in == nil {
		return nil
	}
	if killed := r.kill(leader); killed != nil {
		r.active = append(r.active, killed)
		killed.name, killed.until = "kill-leader", time.Now().Add(killed.lasts)
	}
	return in
}

// A write that hangs for 20 s ends its node. With this there is time for one.
const hangsLong = 25 * time.Second

func (r *run) hangSync() *injury {
	node := r.leaderOrAny()
	if node < 0 {
		return nil
	}
	in := r.hold(false, node)
	hang := r.disks[node].SyncHang(faultfs.Logs, 0)
	in.lasts = r.lasting()
	if r.rand.IntN(4) == 0 {
		in.lasts = hangsLong
	}
	in.heal = hang.Heal
	if r.revive(in, "has hung"); in.lasts < hangsLong {
		revive := in.finish
		in.finish = func() {
			if !r.Nodes[node].Running() { // the machine itself stood still
				revive()
			}
		}
	}
	return in
}

func (r *run) slowSync() *injury {
	node := r.free()
	if node < 0 {
		return nil
	}
	by := r.between(time.Millisecond, 50*time.Millisecond)
	return &injury{
		what: fmt.Sprintf("%s, by %v", r.names([]int{node}), by), lasts: r.lasting(),
		heal: r.disks[node].SyncDelay(faultfs.Everything, by).Heal,
	}
}

func (r *run) fillLog(node int) *injury {
	if node < 0 {
		return nil
	}
	in := r.hold(true, node)
	in.lasts = r.lasting()
	r.untilEnd(in, r.disks[node].FullThin(faultfs.Logs), "the disk is full")
	return in
}

// fillSnapshots keeps others from the process: without room for snapshots a node
// does not start.
func (r *run) fillSnapshots() *injury {
	node := r.free()
	if node < 0 || r.answers(node) != nil {
		return nil
	}
	r.held[node] = true
	return &injury{
		what: r.names([]int{node}), lasts: r.lasting(),
		heal:   r.disks[node].Full(faultfs.Snapshots).Heal,
		finish: func() { r.held[node] = false },
	}
}

// damage damages files of a node, which then starts with all that it had, or refuses;
// then it is replaced. What a node wrote in the last second before it was killed it
// cannot tell from a torn write, so it is stopped in good order.
func (r *run) damage() *injury {
	node, id := r.freeMember()
	if node < 0 {
		return nil
	}
	n, in, h := r.Nodes[node], r.hold(true, node), harm.All[r.rand.IntN(len(harm.All))]
	n.StopIn(r, stopWithin)
	what, err := h.Do(n.Dir, r.rand)
	if err != nil {
		what = err.Error() // there is nothing of the sort
	}
	r.report.Faults["damage: "+h.Name]++
	n.Start(r)
	known := func() bool { return !n.Running() || r.answers(node) == nil }
	if !r.within(wellAfter, func() { r.wait(lookPause) }, known) {
		r.Fatalf("%s: %s neither answers nor ends", what, n.Name)
	}
	if !n.Running() {
		last := lastLines(n.Log(), 1)
		if h.Starts || !harm.Refused(last) {
			r.Errorf("%s: %s ended and said %s", what, n.Name, last)
		}
		what += "; it refused"
		r.anew(in, node, id)
	}
	r.release(in)
	r.settle()
	return &injury{what: what}
}
