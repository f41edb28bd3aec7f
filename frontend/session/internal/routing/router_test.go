package routing

import (
	"slices"
	"testing"
	"time"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/shard"
	"coordd/frontend/testnode"
)

// newRouter has three groups, of which the second has no leader.
func newRouter() *Router {
	cluster := testnode.Fixed(make([]shard.Group, 3), func(slot uint16) int { return int(slot) / 6000 })
	r := &Router{Node: &Node{Cluster: cluster, HasLeader: func(g int) bool { return g != 1 }, Timeout: time.Second}}
	r.Refresh()
	return r
}

func TestLeasesAreSpreadOverGroupsWithALeader(t *testing.T) {
	r, got := newRouter(), []int{}
	for range 3 {
		group, _ := r.GroupOf(&core.Spec{Traits: trait.GrantsLease}, []string{"LEASE"})
		got = append(got, group)
	}
	if want := []int{2, 2, 0}; !slices.Equal(got, want) {
		t.Errorf("got groups %v, want %v", got, want)
	}
}
