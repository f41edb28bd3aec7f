package raftfsm

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/internal/transport"
)

// scriptedPeers plays the other members of group 1 to one real node, which never starts
// an election. Nothing depends on timing.
type scriptedPeers struct {
	t    *testing.T
	node *testNode
}

// scriptedMember has an address without a port, so dialing it fails without any traffic.
func scriptedMember(id string) Member { return Member{ID: id, PeerAddr: "peer-" + id} }

func scriptedHeader(id string) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(scriptedMember(id).PeerAddr)}
}

// scriptedMembers has one member for each letter of ids. The real node is "f".
func scriptedMembers(ids string) (members []Member) {
	for _, id := range ids {
		members = append(members, scriptedMember(string(id)))
	}
	return members
}

// startScripted starts the node; in a new directory, as one of the first voters a, b and f.
func startScripted(t *testing.T, cfg Config) scriptedPeers {
	t.Helper()
	f := storage.Dir{Path: cfg.Dir}
	err := f.Load()
	if err == nil && f.Node.Cluster == "" {
		err = f.Update(func(n *storage.NodeFile) { n.ID, n.Cluster, n.Groups, n.Voters = "f", "cc", 1, scriptedMembers("abf") })
	}
	if err != nil {
		t.Fatal(err)
	}
	cfg.HeartbeatTimeout = time.Hour
	return scriptedPeers{t, start(t, cfg)}
}

// requestVote asks for a candidate whose log is l.
func (p scriptedPeers) requestVote(from raft.RPCHeader, term uint64, l scriptedLog) (granted bool) {
	p.t.Helper()
	var resp raft.RequestVoteResponse
	err := p.node.host.get(1).replica.Transport.RequestVote("f", transport.SelfAddress, &raft.RequestVoteRequest{
		RPCHeader: from, Term: term, LastLogIndex: l.last().Index, LastLogTerm: l.last().Term, LeadershipTransfer: true,
	}, &resp)
	if err != nil {
		p.t.Fatal(err)
	}
	return resp.Granted
}

// appendEntries sends the entries of l that follow index prev.
func (p scriptedPeers) appendEntries(term uint64, l scriptedLog, prev, commit uint64) (accepted bool) {
	p.t.Helper()
	var resp raft.AppendEntriesResponse
	err := p.node.host.get(1).replica.Transport.AppendEntries("f", transport.SelfAddress, &raft.AppendEntriesRequest{
		RPCHeader: scriptedHeader("a"), Term: term, LeaderCommitIndex: commit,
		PrevLogEntry: prev, PrevLogTerm: l[:prev].last().Term, Entries: l[prev:],
	}, &resp)
	if err != nil {
		p.t.Fatal(err)
	}
	return resp.Success
}

// replicate backs up as a leader does until the node accepts the rest of l, and waits
// until it has applied the entries up to commit.
func (p scriptedPeers) replicate(term uint64, l scriptedLog, commit uint64) {
	p.t.Helper()
	g := p.node.host.get(1)
	for prev := min(g.replica.Raft.LastIndex(), l.last().Index); !p.appendEntries(term, l, prev, commit); prev-- {
		if prev == 0 {
			p.t.Fatalf("the node accepts no entries: %+v", g.Status())
		}
	}
	select {
	case <-g.replica.AwaitApplied(commit):
	case <-time.After(patience):
		p.t.Fatalf("entry %d is not applied: %+v", commit, g.Status())
	}
}

// installSnapshot sends a snapshot of all of l.
func (p scriptedPeers) installSnapshot(term uint64, l scriptedLog) {
	p.t.Helper()
	f := fsm.NewOffline(1, newToy())
	if err := f.Apply(l); err != nil {
		p.t.Fatal(err)
	}
	state, err := f.Snapshot()
	if err != nil {
		p.t.Fatal(err)
	}
	defer state.Release()
	var data bytes.Buffer
	err = state.Persist(&writerSink{to: &data})
	var resp raft.InstallSnapshotResponse
	err = errors.Join(err, p.node.host.get(1).replica.Transport.InstallSnapshot("f", transport.SelfAddress, &raft.InstallSnapshotRequest{
		RPCHeader: scriptedHeader("a"), SnapshotVersion: raft.SnapshotVersionMax, Term: term,
		LastLogIndex: l.last().Index, LastLogTerm: l.last().Term, Size: int64(data.Len()),
		Configuration: l.configuration().Data, ConfigurationIndex: l.configuration().Index,
	}, &resp, &data))
	if err != nil || !resp.Success {
		p.t.Fatalf("InstallSnapshot: %+v, %v", resp, err)
	}
}

type writerSink struct {
	raft.DiscardSnapshotSink
	to io.Writer
}

func (s *writerSink) Write(b []byte) (int, error) { return s.to.Write(b) }

// scriptedLog is a leader's log from index 1 on. Its methods never modify it.
type scriptedLog []*raft.Log

func bootstrapLog() scriptedLog { return scriptedLog{}.withMembers(1, "abf") }

func (l scriptedLog) last() *raft.Log {
	if len(l) == 0 {
		return &raft.Log{}
	}
	return l[len(l)-1]
}

func (l scriptedLog) with(term uint64, kind raft.LogType, data []byte) scriptedLog {
	return append(slices.Clip(l), &raft.Log{Index: l.last().Index + 1, Term: term, Type: kind, Data: data})
}

func (l scriptedLog) withMembers(term uint64, ids string) scriptedLog {
	return l.with(term, raft.LogConfiguration, raft.EncodeConfiguration(cluster.Configuration(scriptedMembers(ids)...)))
}

// withWrites adds n entries that each append a value to the list "k".
func (l scriptedLog) withWrites(term uint64, n int) scriptedLog {
	for range n {
		index := l.last().Index + 1
		cmd := []byte("k " + paddedValue(index, term))
		e := entry.Entry{Kind: entry.Batch, Now: 1, Sections: []entry.Section{{Origin: "a", Start: index, Acked: 1, First: 1, Cmds: [][]byte{cmd}}}}
		l = l.with(term, raft.LogCommand, e.Encode())
	}
	return l
}

// paddedValue is long enough for a batch of a few entries to span disk sectors.
func paddedValue(index, term uint64) string {
	return fmt.Sprintf("%d/%d", index, term) + strings.Repeat(".", 300)
}

// values is the list "k" after all of l.
func (l scriptedLog) values() (values []string) {
	for _, e := range l {
		if e.Type == raft.LogCommand {
			values = append(values, paddedValue(e.Index, e.Term))
		}
	}
	return values
}

// configuration is the last configuration entry.
func (l scriptedLog) configuration() *raft.Log {
	for l.last().Type != raft.LogConfiguration {
		l = l[:len(l)-1]
	}
	return l.last()
}
