package raftfsm

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/internal/transport"
)

// deleteScripted deletes the node's replica of group 1, as if it had left at index.
func deleteScripted(p scriptedPeers, index uint64) {
	err := p.node.dir.Update(func(f *storage.NodeFile) { f.SetPlaced(1) })
	if err = errors.Join(err, p.node.host.delete(p.node.host.get(1).replica, index)); err != nil {
		p.t.Fatal(err)
	}
}

func createScripted(p scriptedPeers) {
	if err := p.node.host.create(1); err != nil {
		p.t.Fatal(err)
	}
}

func TestReturningReplicaAbstainsUntilItHasCaughtUp(t *testing.T) {
	cfg := crashConfig(t, t.TempDir(), "wal")
	p := startScripted(t, cfg)
	log := bootstrapLog().withMembers(2, "f").withMembers(2, "af").withMembers(2, "a").withMembers(2, "af")
	p.replicate(2, log[:4], 4)
	deleteScripted(p, 4)
	createScripted(p)
	p.replicate(2, log[:2], 2) // it seems to be the only voter
	p.node.stop()

	p.node = start(t, cfg)
	g := p.node.host.get(1)
	var vote raft.RequestVoteResponse
	err := g.replica.Transport.RequestVote("f", transport.SelfAddress, &raft.RequestVoteRequest{RPCHeader: scriptedHeader("b"), Term: 9, LastLogTerm: 8}, &vote)
	if err == nil || g.replica.Raft.CurrentTerm() != 2 || g.replica.Raft.ReloadableConfig().HeartbeatTimeout < time.Hour || p.node.Group(1) != nil {
		t.Fatalf("it takes part in elections or serves: %+v, %v", g.Status(), err)
	}
	p.replicate(2, log, 5)
	testwait.Until(t, "it campaigns", func() bool { return g.replica.Raft.State() == raft.Candidate })
}

func TestMissingReplicaIsDamageOnlyIfHosted(t *testing.T) {
	cfg := crashConfig(t, t.TempDir(), "wal")
	p := startScripted(t, cfg)
	deleteScripted(p, 1)
	p.node.stop()
	requireHealthyDir(t, cfg.Dir)
	p = startScripted(t, cfg)
	createScripted(p)
	dir := p.node.dir.GroupPath(1)
	p.node.stop()
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if _, err := tryStart(t, cfg); !errors.As(err, new(*DamageError)) {
		t.Errorf("starting without a hosted replica: %v", err)
	}
}

func TestCrashPointsOfDeletingAndCreatingAReplica(t *testing.T) {
	short.Skip(t)
	log := bootstrapLog().withWrites(2, 1)
	forEachCrashPoint(t, func(t *testing.T, cfg Config, ack func()) {
		p := startScripted(t, cfg)
		useJournal(t, p.node)
		p.requestVote(candidateIn(2), 2, log)
		p.replicate(2, log, 2)
		ack()
		deleteScripted(p, 2)
		createScripted(p)
	}, func(t *testing.T, cfg Config, done int) {
		p := startScripted(t, cfg)
		defer p.node.stop()
		if p.node.host.get(1) == nil {
			if storage.Exists(p.node.dir.GroupPath(1)) {
				t.Error("files of a group that is not hosted remain")
			}
			createScripted(p)
		}
		g := p.node.host.get(1)
		voted, err := p.node.env.Stable.Group(1, p.node.fatal).GetUint64(keyVoteTerm)
		if done > 0 && (err != nil || voted != 2 || g.replica.Raft.CurrentTerm() != 2 || g.replica.Raft.LastIndex() < 2 && !g.replica.Abstains()) {
			t.Errorf("vote of term %d, %+v, %v", voted, g.Status(), err)
		}
		p.replicate(2, log, 2)
	})
}

// A group is created at run time.
func TestCrashPointsOfAddingAGroup(t *testing.T) {
	short.Skip(t)
	forEachCrashPoint(t, func(t *testing.T, cfg Config, ack func()) {
		cfg.HeartbeatTimeout = patience // tracing is slow
		n := start(t, cfg)
		waitReady(t, n)
		useJournal(t, n)
		placeOn(t, n, 2, n)
		ack()
		appendVia(t, n, 2, "k")
		ack()
	}, func(t *testing.T, cfg Config, done int) {
		n := start(t, cfg)
		defer n.stop()
		if done == 0 {
			return
		}
		testwait.Until(t, "the group is known", func() bool { return n.Groups() == 2 })
		if got := appendVia(t, n, 2, "k"); got < done || got > 2 {
			t.Errorf("after step %d a write was applied as number %d", done, got)
		}
	})
}
