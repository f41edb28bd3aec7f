package server_test

import (
	"errors"
	"strings"
	"testing"

	"coordd/server"
	"coordd/server/servertest"
)

func TestNodesLeaveDownToTheLast(t *testing.T) {
	t.Parallel()
	nodes := servertest.StartCluster(t, 4, servertest.WithSetting("leave-on-shutdown", "yes"), servertest.WithSetting("request-timeout", "1m")).Nodes
	ctx, last := t.Context(), nodes[3]
	must(t, last.Server().WaitReady(ctx))
	must(t, dial(t, last.Server()).Set(ctx, "k", "v", 0).Err())
	last.Kill() // a crash does not leave
	last.Restart()

	dial(t, nodes[0].Server()).Shutdown(ctx)
	must(t, nodes[1].Server().Leave(ctx))
	must(t, nodes[1].Server().Err())
	nodes[2].Stop()
	if err := stopReason(t, nodes[0].Server()); !errors.Is(err, server.ErrShutdown) {
		t.Fatalf("after SHUTDOWN: %v", err)
	}
	if err := last.Server().Leave(ctx); err == nil || !strings.Contains(err.Error(), "last") {
		t.Fatalf("the last node: %v", err)
	}
	last.Restart()
	must(t, last.Server().WaitReady(ctx))
	must(t, dial(t, last.Server()).Get(ctx, "k").Err())
}
