package raftfsm

import (
	"io"
	"path/filepath"
	"testing"

	"coordd/internal/testing/short"
)

// pausingMachine calls pause before each snapshot is written.
type pausingMachine struct {
	Machine
	pause func()
}

type pausingState struct {
	Frozen
	pause func()
}

func (m pausingMachine) Freeze() Frozen { return pausingState{m.Machine.Freeze(), m.pause} }

func (s pausingState) WriteTo(w io.Writer) (int64, error) {
	s.pause()
	return s.Frozen.WriteTo(w)
}

func TestSnapshotOrderDiscardsALateLocalSnapshot(t *testing.T) {
	short.Keep(t)
	first := startScripted(t, crashConfig(t, t.TempDir(), "wal")).node
	first.stop()
	writing, installed, result := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	p := scriptedPeers{t, startWith(t, first.cfg, func(m *toy) Machine {
		return pausingMachine{m, func() { close(writing); <-installed }}
	})}
	g, log := p.node.Group(1), bootstrapLog().withWrites(2, 9)
	p.replicate(2, log[:3], 3)
	go func() { result <- g.Snapshot() }()
	<-writing
	p.installSnapshot(2, log)
	close(installed)
	if err := <-result; err != nil {
		t.Error(err)
	}
	if got := g.replica.Raft.Stats()["last_snapshot_index"]; got != "10" {
		t.Errorf("snapshot index %s, want 10", got)
	}
	if left, _ := filepath.Glob(filepath.Join(p.node.dir.GroupPath(1), "snapshots", "*")); len(left) != 1 {
		t.Errorf("snapshots on disk: %v", left)
	}
}
