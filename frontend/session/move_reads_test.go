package session

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"coordd/frontend/lease"
	"coordd/frontend/shard/shardtest"
	"coordd/internal/slots"
)

// atEachStep calls read on a node with a stale map, after each number of steps of a move. The
// other steps run while the command waits, or also before each of its requests.
func atEachStep(t *testing.T, fill func(m *movingRig), read func(t *testing.T, m *movingRig)) {
	for n := range 2 * 3 * 2 {
		groups, steps, eager := 1+n/6, 1+n/2%3, n%2 == 1
		t.Run(fmt.Sprint(groups, " groups, step ", steps, ", eager ", eager), func(t *testing.T) {
			m := &movingRig{}
			m.rig = newRigOf(t, 1, "")
			m.cluster = shardtest.New(m.node.Table, groups, nil)
			m.Node, m.known, m.handler.routes.Cluster = m.cluster.Node(nil), m.cluster.Map(), m
			m.node.Leases = lease.Router{Cluster: m}
			fill(m)
			m.release(slots.Range(0, slots.Count/2), 1)
			for range steps - 1 {
				m.step(true)
			}
			m.eager = eager
			read(t, m)
		})
	}
}

// only drops the other fields of a reply that look like keys.
func only(keys, found []string) []string {
	return slices.DeleteFunc(found, func(s string) bool { return !slices.Contains(keys, s) })
}

func TestListingsAreCompleteDuringAMove(t *testing.T) {
	for command, format := range map[string]string{
		"LEASE LIST": "LEASE GRANT 3600000 NAME %s", "LOCKSCAN": "LOCK %s owner 3600000", "QUEUESCAN": "RESERVE %s worker PX 3600000",
	} {
		var want []string
		atEachStep(t, func(m *movingRig) {
			if command == "QUEUESCAN" {
				m.fill("LPUSH %s item")
			}
			want = m.fill(format)
		}, func(t *testing.T, m *movingRig) {
			if got := only(want, slices.Compact(m.walk(t, command, func(int, uint64) {}))); !slices.Equal(got, want) {
				t.Errorf("%s returned %d entries, want %d", command, len(got), len(want))
			}
		})
	}
}

func TestLeaseInfoIsCompleteDuringAMove(t *testing.T) {
	var (
		id   string
		want []string
	)
	atEachStep(t, func(m *movingRig) {
		for id = ""; id == "" || shardtest.SlotsOf(id).Intersect(slots.Range(0, slots.Count/2)).Len() > 0; { // the lease stays
			id = strings.Split(m.serve("LEASE GRANT 3600000"), "|")[1]
		}
		want = m.fill("LEASE DO " + id + " SET %s v")
	}, func(t *testing.T, m *movingRig) {
		if got := only(want, keysInReply(m.serve("LEASE INFO "+id))); !slices.Equal(got, want) {
			t.Errorf("got %d attachments, want %d", len(got), len(want))
		}
	})
}
