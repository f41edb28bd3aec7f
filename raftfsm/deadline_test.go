package raftfsm

import (
	"fmt"
	"testing"
	"time"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
)

// What falls due does so under a new leader, too, though nobody reads or writes.
func TestDeadlinesOutliveTheirLeader(t *testing.T) {
	short.Skip(t)
	nodes := startCluster(t, 3, nil)
	l := leaderOf(t, nodes, 1)
	propose(t, nodes[l], "until "+fmt.Sprint(time.Now().Add(3*time.Second).UnixMilli()))
	if err := nodes[l].Group(1).leadership.Rotate(); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes {
		testwait.Until(t, "what is due happens", func() bool { return n.toys[1].NextDeadline() == 0 })
	}
}

// A deadline that is further away than a time.Duration is long is in the future.
func TestAFarDeadlineIsNotDue(t *testing.T) {
	n := startCluster(t, 1, nil)[0]
	propose(t, n, "until "+fmt.Sprint(time.Now().UnixMilli()+10_000_000_000*1000))
	before := n.Group(1).replica.Raft.LastIndex()
	time.Sleep(300 * time.Millisecond) // in which the log grew by a hundred entries
	if after := n.Group(1).replica.Raft.LastIndex(); after > before+5 {
		t.Errorf("%d entries were written for nobody", after-before)
	}
}
