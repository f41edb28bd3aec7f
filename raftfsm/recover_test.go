package raftfsm

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/offline"
	"coordd/raftfsm/internal/storage"
)

func toyMachine(uint32, int) Machine { return newToy() }

// noteBeside is a file that the owner of the machines keeps beside the log.
func noteBeside(dir string) error {
	return os.WriteFile(filepath.Join(dir, "note"), []byte("new"), 0o600)
}

// commitRecovery makes a folder the beginning of a new cluster.
func commitRecovery(t *testing.T, dir string) (backup string, findings []Finding) {
	t.Helper()
	r, err := OpenRecovery(dir, nil, nil, toyMachine)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	backup, err = r.Commit(noteBeside)
	if err != nil {
		t.Fatal(err)
	}
	return backup, r.Findings()
}

func requireHealthy(t *testing.T, dir string) []Finding {
	t.Helper()
	findings, err := Check(dir, toyMachine)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range findings {
		if f.Bad {
			t.Errorf("%s: %s", f.Path, f.Text)
		}
	}
	return findings
}

// TestCheckFindsAllDamage: what a start refuses, a check finds; what a start
// takes, it says is healthy, unless a snapshot is broken that a node can do without.
func TestCheckFindsAllDamage(t *testing.T) {
	t.Parallel()
	onEachHarm(t, func(t *testing.T, h harm, cfg Config) {
		findings := checkUnchanged(t, cfg.Dir)
		var text strings.Builder
		for _, f := range findings {
			if f.Bad {
				fmt.Fprintf(&text, "%s is damaged: %s\n", f.Path, f.Text)
			}
		}
		whole := h.says == "" && !strings.Contains(h.what, "snapshot with") && !strings.Contains(h.what, "newest snapshot")
		switch {
		case whole && !Healthy(findings):
			t.Errorf("a directory that is whole: %s", text.String())
		case h.says != "" && !strings.Contains(text.String(), h.says):
			t.Errorf("says nothing of %q: %s", h.says, text.String())
		case Startable(findings) != (h.says == ""):
			t.Errorf("a node can start on it: %v: %s", Startable(findings), text.String())
		}
	})
}

func TestCheckSaysWhatThereIs(t *testing.T) {
	cfg := wholeFolder(t, "wal")
	n := start(t, cfg)
	if _, err := Check(cfg.Dir, toyMachine); err == nil || !strings.Contains(err.Error(), "is in use by another coordd") {
		t.Errorf("a directory in use: %v", err)
	}
	read(t, n, "k")
	state := n.toys[1].Freeze().Hash()
	id := n.ID()
	n.stop()
	var all strings.Builder
	for _, f := range requireHealthy(t, cfg.Dir) {
		fmt.Fprintf(&all, "%s %s\n", f.Path, f.Text)
	}
	for _, want := range []string{id, fmt.Sprintf("state hash %016x at entry", state), "wal, entries", "is in term", "up to entry", "members " + id} {
		if !strings.Contains(all.String(), want) {
			t.Errorf("says nothing of %q:\n%s", want, all.String())
		}
	}
	if _, err := Check(t.TempDir(), toyMachine); err == nil || !strings.Contains(err.Error(), "is not a coordd data directory") {
		t.Errorf("an empty directory: %v", err)
	}
}

// TestRecoverAfterTheMajorityIsLost: one folder of three goes on as a cluster
// of its own, takes new nodes in, and knows the old ones no more.
func TestRecoverAfterTheMajorityIsLost(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, kind := range []string{"wal", "bolt"} {
		t.Run(kind, func(t *testing.T) {
			nodes := startCluster(t, 3, func(c *Config) { c.RaftLog, c.SnapshotEntries, c.Groups = kind, 50, 2 })
			for i := range 120 {
				propose(t, nodes[i%3], fmt.Sprintf("k %d", i))
			}
			for _, n := range nodes {
				read(t, n, "k")
			}
			testwait.Until(t, "all are registered", func() bool { return len(nodes[0].Members()) == 3 })
			old := nodes[0].ID()
			for _, n := range nodes {
				n.stop()
			}
			cfg := nodes[0].cfg
			backup, findings := commitRecovery(t, cfg.Dir)
			if !Healthy(findings) || !storage.Exists(filepath.Join(backup, "group-1", "log")) {
				t.Errorf("findings %v, backup %s", findings, backup)
			}
			requireHealthy(t, cfg.Dir)

			alone := start(t, cfg)
			if got := read(t, alone, "k"); len(got) != 120 || got[119] != "119" {
				t.Fatalf("%d words after recovery", len(got))
			}
			propose(t, alone, "k more")
			testwait.Until(t, "it knows itself alone", func() bool {
				m := alone.Members()
				return len(m) == 1 && m[0].ID == alone.ID() && m[0].ID != old
			})
			if _, err := tryStart(t, nodes[1].cfg); err == nil || !strings.Contains(err.Error(), "belongs to cluster") {
				t.Errorf("an old member comes back: %v", err)
			}
			fresh := nodes[1].cfg // at the address of an old member
			fresh.Dir, fresh.BootstrapExpect, fresh.Join = t.TempDir(), 0, []string{cfg.PeerAddr}
			second := start(t, fresh)
			waitReady(t, second)
			if got := read(t, second, "k"); len(got) != 121 {
				t.Errorf("a new node reads %d words", len(got))
			}
		})
	}
}

// TestRecoverSavesWhatCanBeRead: where the log is broken, all before is kept,
// and what is lost is told.
func TestRecoverSavesWhatCanBeRead(t *testing.T) {
	short.Skip(t)
	whole := wholeFolder(t, "wal")
	for _, h := range []struct {
		what  string
		does  func(*testing.T, string)
		words int
	}{
		{"an entry in the middle", flipAfter(logFile, "k word-280", -2), 280},
		{"the whole log", remove("group-1/log"), 241},
		{"the newest snapshot", flip(newest+"/state.bin", -20), 300},
		{"the votes", remove(stableDB), 300},
		{"the registry", remove("group-0/snapshots"), 300},
		{"all of the registry", both(remove("group-0/log"), remove("group-0/snapshots")), 300},
		{"who the node is", remove("node.json"), 300},
	} {
		t.Run(h.what, func(t *testing.T) {
			cfg := copyOf(t, whole)
			h.does(t, cfg.Dir)
			_, findings := commitRecovery(t, cfg.Dir)
			if Healthy(findings) && h.what != "the registry" { // which may have had no snapshot to lose
				t.Error("nothing is said of the loss")
			}
			requireHealthy(t, cfg.Dir)
			n := start(t, cfg)
			if got := read(t, n, "k"); len(got) != h.words {
				t.Errorf("%d words, wanted %d", len(got), h.words)
			}
			propose(t, n, "k more")
		})
	}
	t.Run("everything", func(t *testing.T) {
		cfg := copyOf(t, whole)
		both(remove("group-1/log"), remove("group-1/snapshots"))(t, cfg.Dir)
		if recoverFirstGroup(cfg.Dir, toyMachine) == nil {
			t.Error("something was made of nothing")
		}
		if left, _ := filepath.Glob(filepath.Join(cfg.Dir, storage.RecoveringDir)); left != nil {
			t.Errorf("left behind: %v", left)
		}
	})
	t.Run("a newer version", func(t *testing.T) {
		cfg := copyOf(t, whole)
		futureNode(t, cfg.Dir)
		if _, err := OpenRecovery(cfg.Dir, nil, nil, toyMachine); err == nil || !strings.Contains(err.Error(), "this binary supports") {
			t.Errorf("recovered from the future: %v", err)
		}
	})
}

// TestRecoveryMayBeInterrupted: after a crash at any point of a recovery the
// folder starts as it was, or refuses to start until recovery has been repeated.
func TestRecoveryMayBeInterrupted(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	whole := wholeFolder(t, "wal")
	for steps := 0; ; steps++ {
		cfg := copyOf(t, whole)
		if err := os.WriteFile(filepath.Join(cfg.Dir, "note"), []byte("old"), 0o600); err != nil {
			t.Fatal(err)
		}
		r, err := OpenRecovery(cfg.Dir, nil, nil, toyMachine)
		if err != nil {
			t.Fatal(err)
		}
		left := steps
		offline.SetRename(r, func(from, to string) error {
			if left--; left < 0 {
				return os.ErrClosed
			}
			return os.Rename(from, to)
		})
		_, err = r.Commit(noteBeside)
		r.Close()
		if err == nil {
			if steps < 4 {
				t.Errorf("only %d steps", steps)
			}
			return
		}
		if steps > 0 {
			if _, err := tryStart(t, cfg); err == nil {
				t.Fatalf("starts after %d steps", steps)
			}
		}
		commitRecovery(t, cfg.Dir)
		requireHealthy(t, cfg.Dir)
		n := start(t, cfg)
		if got := read(t, n, "k"); len(got) != wordsInFolder {
			t.Errorf("interrupted after %d steps: %d words", steps, len(got))
		}
		n.stop()
		for _, file := range []string{"group-1/watermark", "note"} {
			if kept, _ := filepath.Glob(filepath.Join(cfg.Dir, "before-recovery-*", file)); len(kept) != 1 {
				t.Errorf("interrupted after %d steps: backups %v of %s", steps, kept, file)
			}
		}
		if note, err := os.ReadFile(filepath.Join(cfg.Dir, "note")); err != nil || string(note) != "new" {
			t.Errorf("interrupted after %d steps: what lies beside the log is %q, %v", steps, note, err)
		}
	}
}

// recoverFirstGroup returns why a recovery would lack group 1, or nil. It changes nothing.
func recoverFirstGroup(dir string, newMachine NewMachine) error {
	r, err := OpenRecovery(dir, nil, nil, newMachine)
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = r.Machine(1)
	return err
}
