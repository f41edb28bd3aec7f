package server_test

import (
	"bytes"
	"log/slog"
	"slices"
	"sync"
	"testing"

	"coordd/internal/testhook"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server"
)

func TestBusyNodeIsReady(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	var applying sync.WaitGroup
	finish := make(chan struct{})
	defer close(finish)
	ctx := testhook.With(t.Context(), testhook.Hooks{Trace: func(stage testhook.Stage, _ uint32, cmds [][]byte) {
		isSlow := slices.ContainsFunc(cmds, func(cmd []byte) bool { return bytes.Contains(cmd, []byte("slow command")) })
		if stage == testhook.Committed && isSlow {
			applying.Done()
			<-finish
		}
	}})
	var nodes []*server.Server
	var join []string
	for range 3 {
		srv, err := server.Start(ctx, server.Config{
			Dir: t.TempDir(), Addr: anyPort, HTTPAddr: anyPort, Join: join, Logger: slog.New(slog.DiscardHandler),
		})
		must(t, err)
		t.Cleanup(func() { srv.Kill() })
		must(t, srv.WaitReady(ctx))
		nodes, join = append(nodes, srv), append(join, srv.PeerAddr())
	}
	applying.Add(len(nodes))
	go dial(t, nodes[0]).Set(ctx, "k", "slow command", 0)
	applying.Wait()
	go dial(t, nodes[0]).Set(ctx, "k", "behind it", 0)
	probe := func(srv *server.Server) httpCall { return httpCall{url: "http://" + srv.HTTPAddr() + "/readyz"} }
	for _, srv := range nodes {
		probe(srv).expect(t, "200")
	}

	// The others fall silent at once, but can only stop after the command.
	go nodes[1].Kill()
	go nodes[2].Kill()
	testwait.Until(t, "a busy node without a quorum not to be ready", func() bool { return probe(nodes[0]).do()[:3] == "503" })
}
