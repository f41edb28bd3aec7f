package server_test

import (
	"context"
	"testing"
	"time"

	"coordd/internal/testing/short"
	"coordd/server"
	"coordd/server/servertest"
)

func TestWatchReportsLeadersAndMembers(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c := servertest.StartCluster(t, 1)
	first := c.Nodes[0].Server()
	await := func(states <-chan server.ClusterState, leader *server.Server, leads bool, members int) {
		t.Helper()
		var s server.ClusterState
		for s = range states {
			if s.Leader == leader.ID() && s.IsLeader == leads && len(s.Members) == members {
				return
			}
		}
		t.Fatalf("got %+v, want leader %s and %d members", s, leader.ID(), members)
	}
	ofFirst := first.Watch(ctx)
	await(ofFirst, first, true, 1)
	second := c.AddNode().Server()
	await(ofFirst, first, true, 2)
	ofSecond := second.Watch(ctx)
	await(ofSecond, first, false, 2)
	must(t, first.Leave(ctx))
	await(ofSecond, second, true, 1)
	for range ofFirst { // ends with the node
	}
	must(t, ctx.Err())
	cancel()
	for range ofSecond {
	}
}
