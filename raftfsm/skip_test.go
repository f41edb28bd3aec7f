package raftfsm

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/short"
	"coordd/raftfsm/internal/storage"
)

// fragileToy calls crash for each command that starts with "bad".
type fragileToy struct {
	*toy
	crash func()
	begin func(index uint64, i int)
}

func (m *fragileToy) OnCommand(begin func(uint64, int)) { m.begin = begin }

func (m *fragileToy) Apply(index uint64, now int64, cmds [][]byte) [][]byte {
	for i, cmd := range cmds {
		if m.begin(index, i); strings.HasPrefix(string(cmd), "bad") {
			m.crash()
		}
	}
	return m.toy.Apply(index, now, cmds)
}

func fragile(crash func()) NewMachine {
	return func(uint32, int) Machine { return &fragileToy{toy: newToy(), crash: crash} }
}

// poisonedCluster returns the directories of three stopped nodes, and the index of an entry with
// two bad commands. The first node has stopped before that entry.
func poisonedCluster(t *testing.T, snapshotLast bool) (dirs []string, index uint64) {
	simulate(t, 3, nil, func(s *sim) {
		leader, followers := s.roles()
		leader.mustWrite("k before", time.Minute)
		followers[0].stop()
		<-followers[0].stopped
		cmds := [][]byte{[]byte("k beside"), []byte("bad one"), []byte("bad one"), []byte("k behind")}
		if _, err := leader.group(1).Propose(s.ctx, cmds); err != nil {
			s.t.Fatal(err)
		}
		index = leader.group(1).replica.Raft.LastIndex()
		leader.mustWrite("k after", time.Minute)
		if snapshotLast {
			if err := leader.group(1).Snapshot(); err != nil {
				s.t.Fatal(err)
			}
		}
		dirs = []string{followers[0].cfg.Dir, followers[1].cfg.Dir, leader.cfg.Dir}
	})
	return dirs, index
}

func requireFindings(t *testing.T, findings []Finding, want ...string) {
	t.Helper()
	for _, text := range want {
		if !slices.ContainsFunc(findings, func(f Finding) bool { return f.Text == text }) {
			t.Errorf("%q is not among %v", text, findings)
		}
	}
}

func TestRecoverySkipsCommandsThatPanic(t *testing.T) {
	short.Keep(t)
	dirs, index := poisonedCluster(t, false)
	panics := fragile(func() { panic("boom") })
	findings, err := Check(dirs[1], panics)
	if err != nil || Startable(findings) {
		t.Fatalf("Check: %v, %v", findings, err)
	}
	requireFindings(t, findings, fmt.Sprintf("the state machine panics: boom, at command 2 of entry %d", index),
		fmt.Sprintf("command 1:%d:1 k beside", index), fmt.Sprintf("command 1:%d:2-3 bad one", index), fmt.Sprintf("command 1:%d:1 k after", index+1))

	if err := recoverFirstGroup(dirs[1], panics); err == nil || !strings.Contains(err.Error(), "boom") {
		t.Errorf("recovery without a skip: %v", err)
	}
	skips := []Skip{{Group: 1, Index: index, First: 2, Last: 3}}
	if _, err := OpenRecovery(dirs[0], dirs[1:], append(skips, Skip{Group: 1, Index: index, First: 5, Last: 5}), panics); err == nil {
		t.Error("a skip that matches nothing was accepted")
	}
	r, err := OpenRecovery(dirs[0], dirs[1:], skips, panics)
	if err != nil {
		t.Fatal(err)
	}
	requireFindings(t, r.Findings(), fmt.Sprintf("skipped command 1:%d:2-3 bad one", index))
	m, _ := r.Machine(1)
	if got := fmt.Sprint(m.(*fragileToy).lists); got != "map[k:[before beside behind after]]" {
		t.Errorf("recovered %s", got)
	}
	_, err = r.Commit(noteBeside)
	r.Close()
	if findings, _ := Check(dirs[0], panics); err != nil || !Healthy(findings) {
		t.Errorf("after the recovery: %v, %v", findings, err)
	}
}

func TestRecoveryCannotSkipWhatASnapshotHolds(t *testing.T) {
	dirs, index := poisonedCluster(t, true)
	_, err := OpenRecovery(dirs[2], dirs[:2], []Skip{{Group: 1, Index: index, First: 2, Last: 3}}, toyMachine)
	if err == nil || !strings.Contains(err.Error(), "cannot skip") {
		t.Errorf("got %v", err)
	}
}

// A kill is simulated by putting back the mark as it was while the bad command ran.
func TestCheckNamesTheCommandDuringWhichTheNodeIsKilled(t *testing.T) {
	var dir string
	simulate(t, 1, nil, func(s *sim) {
		h, _ := s.roles()
		dir = h.cfg.Dir
		if _, err := h.group(1).Propose(s.ctx, [][]byte{[]byte("k beside"), []byte("bad one"), []byte("k behind")}); err != nil {
			s.t.Fatal(err)
		}
		index, path := h.group(1).replica.Raft.LastIndex(), filepath.Join(dir, "group-1", "replaying")
		var mark []byte
		h.cfg.NewMachine = fragile(func() { mark, _ = os.ReadFile(path) })
		h.kill()
		for kills := 1; kills <= 2; kills++ {
			h.start()
			s.roles()
			h.kill()
			if <-h.stopped; storage.Exists(path) {
				s.t.Error("the mark outlives the replay")
			}
			if err := os.WriteFile(path, mark, 0o600); err != nil {
				s.t.Fatal(err)
			}
			ran := false
			findings, err := Check(dir, fragile(func() { ran = true }))
			if once := kills == 1; err != nil || Healthy(findings) != once || ran != once {
				s.t.Errorf("after %d kills: ran %v, %v, %v", kills, ran, findings, err)
			} else if !once {
				requireFindings(s.t, findings, fmt.Sprintf("the node was killed repeatedly while it applied command 2 of entry %d", index))
			}
		}
	})
}
