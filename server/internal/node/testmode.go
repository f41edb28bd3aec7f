package node

import (
	"context"

	"coordd/raftfsm"
	"coordd/server/internal/testmode"
)

func (n *Node) buildTestMode() {
	h := n.opts.Harness
	if h != nil || !n.settings.Durable() {
		n.testClock = &testmode.Clock{Raft: n.raft, Topology: n.topology, Running: n.running}
	}
	if h != nil {
		h.Clock = n.testClock
	}
}

func (n *Node) serveTestSync(string, []byte) ([]byte, error) {
	if n.testClock == nil || !n.wired.Load() {
		return nil, raftfsm.ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(n.running, n.settings.RequestTimeout)
	defer cancel()
	return nil, n.testClock.Sync(ctx)
}
