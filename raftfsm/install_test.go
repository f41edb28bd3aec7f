package raftfsm

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/storage"
)

// restores counts how often a machine was given a snapshot.
type restores struct {
	*toy
	n *atomic.Int32
}

func (r restores) Restore(from io.Reader) error {
	r.n.Add(1)
	return r.toy.Restore(from)
}

// diverged is a cluster of three, one of which has stopped. Its log ends with entries of
// a term in which nobody else heard of it; there the others have had a later leader since,
// and their logs begin after it.
type diverged struct {
	others   []*testNode
	cfg      Config // of the one that has stopped
	common   uint64 // index of the last entry that it has as the others do
	snapshot uint64 // index of the snapshot that the others have
	term     uint64 // of the entries that it alone has
	words    []string
}

// divergedCluster makes one; beyond is how far the one's log goes beyond the others' snapshot.
func divergedCluster(t *testing.T, kind string, beyond uint64) diverged {
	t.Helper()
	nodes := startCluster(t, 3, func(c *Config) { c.RaftLog, c.SnapshotEntries = kind, 1<<20 })
	propose(t, nodes[0], "k before")
	cfgs := make([]Config, 3)
	for i, n := range nodes {
		cfgs[i] = n.cfg
		n.stop()
	}
	d := diverged{cfg: cfgs[2], words: []string{"before"}}
	for _, cfg := range cfgs {
		d.term = max(d.term, storedTerm(t, cfg.Dir, 0)+1)
	}
	for _, cfg := range cfgs {
		storedTerm(t, cfg.Dir, d.term) // as after an election that only the one has heard the end of
	}
	for _, cfg := range cfgs[:2] {
		cfg.SnapshotEntries = 10
		d.others = append(d.others, start(t, cfg))
	}
	for i := range 50 {
		word := fmt.Sprint("after-", i)
		propose(t, d.others[0], "k "+word)
		d.words = append(d.words, word)
	}
	for _, n := range d.others {
		g := n.Group(1)
		testwait.Until(t, "all is applied", func() bool { return g.Status().Applied == d.others[0].Group(1).Status().LastLog })
		if err := g.Snapshot(); err != nil {
			t.Fatal(err)
		}
		d.snapshot = g.Status().Snapshot
	}
	withStorage(t, d.cfg.Dir, kind, func(logs *storage.Log, _ *storage.SnapshotStore) {
		d.common, _ = logs.LastIndex()
		for i := d.common + 1; i <= d.snapshot+beyond; i++ {
			if err := logs.StoreLog(&raft.Log{Index: i, Term: d.term, Type: raft.LogCommand, Data: (&entry.Entry{Kind: entry.Tick, Now: 1}).Encode()}); err != nil {
				t.Fatal(err)
			}
		}
	})
	for _, n := range d.others {
		if first := n.Group(1).Status().FirstLog; first <= d.common+1 || d.snapshot <= d.common {
			t.Fatalf("the others' logs begin with %d, after a snapshot up to %d; the log that differs does so after %d", first, d.snapshot, d.common)
		}
	}
	return d
}

// storedTerm sets the term of group 1 in a data folder, unless it is 0, and returns what it was.
func storedTerm(t *testing.T, dir string, set uint64) uint64 {
	t.Helper()
	store, err := storage.OpenStable(dir, true)
	if err != nil {
		t.Fatal(err)
	}
	s := store.Group(1, func(err error) { t.Error(err) })
	was, err := s.GetUint64(keyTerm)
	if err == nil && set != 0 {
		err = s.SetUint64(keyTerm, set)
	}
	if err = errors.Join(err, store.Close()); err != nil {
		t.Fatal(err)
	}
	return was
}

// requireCaughtUp starts the one, and holds it against the others.
func (d diverged) requireCaughtUp(t *testing.T) (back *testNode, restored int32) {
	t.Helper()
	var n atomic.Int32
	back = startWith(t, d.cfg, func(toy *toy) Machine { return restores{toy, &n} })
	g := back.Group(1)
	testwait.Until(t, "the node has what the others have", func() bool { return g.Status().Applied >= d.snapshot })
	propose(t, back, "k last")
	d.words = append(d.words, "last")
	nodes := append(slices.Clone(d.others), back)
	for _, n := range nodes {
		if got := read(t, n, "k"); !slices.Equal(got, d.words) {
			t.Errorf("the words are %v, want %v", got, d.words)
		}
	}
	requireEqualHashes(t, nodes)
	for i := d.common + 1; i <= g.Status().LastLog; i++ {
		var l raft.Log
		if g.replica.Log.GetLog(i, &l) == nil && l.Term == d.term {
			t.Fatalf("the log still has entry %d of a term in which nobody followed", i)
		}
	}
	return back, n.Load()
}

// TestASnapshotOverALogThatDiverged: raft alone goes on to compare what the leader sends
// with entries that the snapshot has overruled, and is sent the snapshot again, for ever.
func TestASnapshotOverALogThatDiverged(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, kind := range []string{"wal", "bolt"} {
		for _, beyond := range []uint64{0, 1, 40} {
			t.Run(fmt.Sprintf("%s, %d beyond", kind, beyond), func(t *testing.T) {
				d := divergedCluster(t, kind, beyond)
				back, restored := d.requireCaughtUp(t)
				if restored != 1 {
					t.Errorf("it was given %d snapshots", restored)
				}
				back.stop()
				if got := read(t, start(t, d.cfg), "k"); len(got) != len(d.words)+1 {
					t.Errorf("after a restart the words are %v", got)
				}
			})
		}
	}
}

// TestACrashBetweenASnapshotAndItsLog: the snapshot is on disk, and the log that it has
// overruled still is, too.
func TestACrashBetweenASnapshotAndItsLog(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, kind := range []string{"wal", "bolt"} {
		t.Run(kind, func(t *testing.T) {
			d := divergedCluster(t, kind, 40) // more than come after the snapshot
			from := one(t, d.others[0].cfg.Dir, newest)
			to := filepath.Join(d.cfg.Dir, "group-1", "snapshots", filepath.Base(from))
			if err := os.CopyFS(to, os.DirFS(from)); err != nil {
				t.Fatal(err)
			}
			storedTerm(t, d.cfg.Dir, d.others[0].Group(1).Status().Term) // which was the leader's
			if findings, err := Check(d.cfg.Dir, toyMachine); err != nil || !Healthy(findings) ||
				!slices.ContainsFunc(findings, func(f Finding) bool { return strings.Contains(f.Text, fmt.Sprintf("at entry %d of", d.snapshot)) }) {
				t.Errorf("the check says %v, %v", findings, err)
			}
			back, restored := d.requireCaughtUp(t)
			if restored != 1 { // at its start
				t.Errorf("it was given %d snapshots", restored-1)
			}
			back.stop()
			start(t, d.cfg) // the log that went is no loss
		})
	}
}

// TestASnapshotThatComesAgain: one that waited while the node was stopped must not take
// the state back, nor entries that the node has acknowledged.
func TestASnapshotThatComesAgain(t *testing.T) {
	short.Skip(t)
	d := divergedCluster(t, "wal", 0)
	back, restored := d.requireCaughtUp(t)
	leader := d.others[leaderOf(t, d.others, 1)].Group(1)
	snaps, err := leader.replica.Snapshots.List()
	if err != nil || len(snaps) == 0 {
		t.Fatal(snaps, err)
	}
	before := back.Group(1).Status()
	for range 3 {
		meta, r, err := leader.replica.Snapshots.Open(snaps[0].ID)
		if err != nil {
			t.Fatal(err)
		}
		var resp raft.InstallSnapshotResponse
		self := leader.replica.Transport.EncodePeer(raft.ServerID(leader.replica.Env.NodeID), leader.replica.Transport.LocalAddr())
		err = leader.replica.Transport.InstallSnapshot(raft.ServerID(back.ID()), raft.ServerAddress(back.cfg.PeerAddr), &raft.InstallSnapshotRequest{
			RPCHeader:       raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader.replica.Env.NodeID), Addr: self},
			SnapshotVersion: meta.Version, Term: leader.Status().Term, Leader: self,
			LastLogIndex: meta.Index, LastLogTerm: meta.Term,
			Configuration: raft.EncodeConfiguration(meta.Configuration), ConfigurationIndex: meta.ConfigurationIndex, Size: meta.Size,
		}, &resp, r)
		if err = errors.Join(err, r.Close()); err != nil || !resp.Success {
			t.Fatal(resp, err)
		}
	}
	after := back.Group(1).Status()
	if after.Applied < before.Applied || after.LastLog < before.LastLog || after.FirstLog != before.FirstLog {
		t.Errorf("the node was at %+v and is at %+v", before, after)
	}
	propose(t, back, "k again")
	if got := read(t, back, "k"); len(got) != len(d.words)+2 {
		t.Errorf("the words are %v", got)
	}
	if restored != 1 {
		t.Errorf("it was given %d snapshots", restored)
	}
}

// TestASnapshotOfASnapshot: a node that was just given a snapshot has an empty log, and
// may be asked for a snapshot of its own before anything comes after it.
func TestASnapshotOfASnapshot(t *testing.T) {
	short.Skip(t)
	d := divergedCluster(t, "wal", 0)
	d.cfg.SnapshotEntries = 10 // so that it would cut its log, too
	back := start(t, d.cfg)
	g := back.Group(1)
	testwait.Until(t, "the node was given the snapshot", func() bool { return g.Status().Applied >= d.snapshot })
	if err := g.Snapshot(); err != nil {
		t.Fatal(err)
	}
	back.stop()
	d.requireCaughtUp(t)
}
