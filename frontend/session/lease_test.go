package session

import (
	"strings"
	"testing"

	"coordd/frontend/lease"
	"coordd/frontend/shard/shardtest"
)

// The session still takes the cluster for one group, in which a lease needs no confirmation.
func TestLeaseDoDuringTheFirstSplit(t *testing.T) {
	for _, moved := range []string{"key", "lease"} {
		for ended, want := range map[bool]string{false: "+OK|", true: "-NOLEASE"} {
			m := &movingRig{}
			m.rig = newRigOf(t, 1, "")
			m.cluster = shardtest.New(m.node.Table, 1, nil)
			m.Node, m.known, m.handler.routes.Cluster = m.cluster.Node(nil, 0), m.cluster.Map(), m
			m.node.Leases = lease.Router{Cluster: m.Node}
			id := m.cluster.Do(0, "LEASE", "GRANT", "60000").Str
			if ended {
				m.cluster.Do(0, "LEASE", "REVOKE", id)
			}
			m.cluster.Move(shardtest.SlotsOf(strings.Replace(moved, "lease", id, 1)), 1)
			if got := m.serve("LEASE DO " + id + " SET key v"); !strings.HasPrefix(got, want) {
				t.Errorf("the %s has moved: got %q, want %q", moved, got, want)
			}
		}
	}
}
