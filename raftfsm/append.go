package raftfsm

import (
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/transport"
	"coordd/raftfsm/peer"
)

// overlapsSync reports whether raft may replicate entries while this node is still syncing them
// (Ongaro's dissertation, 10.2.1). It runs on raft's main goroutine.
//
// Raft then counts the leader's copy too early. That is safe while a quorum needs a follower,
// because the transport holds back a follower's reply until the leader's copy is durable. A
// configuration entry is synced first, since it may leave the leader as the only voter.
func (g *Group) overlapsSync(logs []*raft.Log) bool {
	if g.ready.Load() != logs[0].Term || g.raft.State() != raft.Leader || g.alone() {
		return false
	}
	return !slices.ContainsFunc(logs, func(l *raft.Log) bool { return l.Type != raft.LogCommand })
}

// appendCall sends the AppendEntries requests of all groups through one caller.
func appendCall(c *peer.Caller) transport.CallFunc {
	return func(id raft.ServerID, addr raft.ServerAddress, body []byte, done func([]byte, error)) {
		c.Go(addresseeOf(id, addr), verbAppend, body, func(b []byte, err error) { done(b, appendError(err)) })
	}
}

// directCall sends the large AppendEntries requests of one group. The caller has its own timeout.
func directCall(c *peer.Caller) func(raft.ServerID, raft.ServerAddress, [][]byte) ([]byte, error) {
	return func(id raft.ServerID, addr raft.ServerAddress, parts [][]byte) ([]byte, error) {
		b, err := c.CallParts(addresseeOf(id, addr), verbAppend, parts)
		return b, appendError(err)
	}
}

func appendError(err error) error {
	if err != nil && strings.HasSuffix(err.Error(), unknownVerbText) {
		return transport.ErrUnsupported
	}
	return err
}

// serveAppend is the other end of appendCall.
func (n *Node) serveAppend(body []byte, respond peer.Respond) {
	g := n.groupOf(body)
	if g == nil {
		respond(nil, errNoReplica)
		return
	}
	g.trans.Receive(body, respond)
}
