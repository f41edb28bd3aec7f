package raftfsm

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"coordd/internal/features"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/storage"
)

// crashedWithJournal returns a copy of a running node's directory, as kill -9 would leave it.
// Its first value was written before the migration, and only the journal has the second.
func crashedWithJournal(t *testing.T) Config {
	cfg := oldDirectory(t, "bolt", 2, features.V1, time.Now(), "k old") // small files
	n := start(t, cfg)
	waitReady(t, n)
	testwait.Until(t, "the journal is created", func() bool { return n.dir.File().Format == storage.JournalDirFormat })
	if err := enableJournal(n); err != nil { // waits for the node's own call
		t.Fatal(err)
	}
	propose(t, n, "k new")
	n.Abort()
	cfg.Dir = t.TempDir()
	if err := os.CopyFS(cfg.Dir, os.DirFS(n.cfg.Dir)); err != nil {
		t.Fatal(err)
	}
	n.stop()
	return cfg
}

func TestMigrationToTheJournal(t *testing.T) {
	t.Parallel()
	cfg := crashedWithJournal(t)
	requireHealthyDir(t, cfg.Dir)
	n := start(t, cfg)
	requireValues(t, n, []string{"old", "new"})
	n.stop()

	if err := os.RemoveAll(filepath.Join(cfg.Dir, storage.JournalDir)); err != nil {
		t.Fatal(err)
	}
	found, err := Check(cfg.Dir, toyMachine)
	if err != nil || !slices.ContainsFunc(found, func(f Finding) bool { return f.Bad && f.Path == "journal/log/wal-meta.db" }) {
		t.Errorf("Check without the journal: %+v, %v", found, err)
	}
	if _, err := tryStart(t, cfg); err == nil {
		t.Error("the node started without its journal")
	}
}

func TestRecoveryReadsTheJournal(t *testing.T) {
	t.Parallel()
	cfg := crashedWithJournal(t)
	r, err := OpenRecovery(cfg.Dir, nil, nil, toyMachine)
	if err != nil {
		t.Fatal(err)
	}
	backup, err := r.Commit(func(string) error { return nil })
	r.Close()
	if err != nil || !storage.Exists(filepath.Join(backup, storage.JournalDir)) {
		t.Fatalf("the old journal is not in %s: %v", backup, err)
	}
	requireValues(t, start(t, cfg), []string{"old", "new"})
}

func enableJournal(n *testNode) error {
	return n.env.Journal.Enable(func() error { return n.dir.Update(func(f *storage.NodeFile) { f.Format = storage.JournalDirFormat }) })
}
