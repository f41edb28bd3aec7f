package server_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server"
	"coordd/server/servertest"
)

func TestNodesLeaveDownToTheLast(t *testing.T) {
	short.Skip(t)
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

// Without a quorum, Close waits for ever. The program can end that wait.
func TestEmbedderBoundsTheWaitToLeave(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for name, end := range map[string]func(*server.Server) error{
		"Kill": (*server.Server).Kill,
		"Leave": func(srv *server.Server) error {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			defer cancel()
			return srv.Leave(ctx)
		},
	} {
		other := start(t, server.Config{})
		srv, err := server.Start(t.Context(), server.Config{
			Dir: t.TempDir(), Addr: anyPort, Join: []string{other.PeerAddr()}, Settings: map[string]string{"leave-on-shutdown": "yes"},
		})
		must(t, err)
		must(t, srv.WaitReady(t.Context()))
		must(t, other.Kill())
		closed := make(chan error, 1)
		go func() { closed <- srv.Close() }()
		<-srv.Done()
		ended := make(chan error, 1)
		go func() { ended <- end(srv) }()
		testwait.Until(t, name+" to end the wait", func() bool { return len(closed)+len(ended) == 2 })
	}
}
