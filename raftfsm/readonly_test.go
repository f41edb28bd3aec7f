package raftfsm

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"
	"go.etcd.io/bbolt"

	"coordd/internal/features"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/storage"
)

// eachFile calls f for dir and everything in it.
func eachFile(t *testing.T, dir string, f func(path string, info fs.FileInfo) error) {
	t.Helper()
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		return f(path, info)
	})
	if err != nil {
		t.Fatal(err)
	}
}

// describeTree returns the mode, modification time and contents of each file and directory.
func describeTree(t *testing.T, dir string) map[string]string {
	t.Helper()
	tree := map[string]string{}
	eachFile(t, dir, func(path string, info fs.FileInfo) (err error) {
		var contents []byte
		if !info.IsDir() {
			contents, err = os.ReadFile(path)
		}
		tree[path] = fmt.Sprint(info.Mode(), info.ModTime().Unix(), len(contents), xxhash.Sum64(contents))
		return err
	})
	return tree
}

// requireUnchanged fails if read creates, deletes or writes anything in dir.
func requireUnchanged(t *testing.T, dir string, read func()) {
	t.Helper()
	past := time.Now().Add(-time.Hour) // so that a write shows, however coarse the clock of the file system is
	eachFile(t, dir, func(path string, _ fs.FileInfo) error { return os.Chtimes(path, past, past) })
	before := describeTree(t, dir)
	read()
	after := describeTree(t, dir)
	paths := maps.Clone(before)
	maps.Copy(paths, after)
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		if before[path] != after[path] {
			t.Errorf("%s has changed from %q to %q", path, before[path], after[path])
		}
	}
}

// checkUnchanged is Check, and fails if that changes the directory.
func checkUnchanged(t *testing.T, dir string) (findings []Finding) {
	t.Helper()
	requireUnchanged(t, dir, func() {
		var err error
		if findings, err = Check(dir, toyMachine); err != nil {
			t.Fatal(err)
		}
	})
	return findings
}

// killedNode returns a copy of the directory of a node that was running.
func killedNode(t *testing.T, kind string, groups int) string {
	cfg := testConfig(t, t.TempDir(), freeAddr(t))
	cfg.RaftLog, cfg.Groups = kind, groups
	n := start(t, cfg)
	waitReady(t, n)
	propose(t, n, "k old")
	if err := n.Group(1).Snapshot(); err != nil {
		t.Fatal(err)
	}
	n.env.Stable.Upgrade(nil, func(err error) { t.Error(err) })
	if groups > 1 {
		testwait.Until(t, "the journal is created", func() bool { return n.dir.File().Format == storage.JournalDirFormat })
		if err := enableJournal(n); err != nil { // waits for the node's own call
			t.Fatal(err)
		}
	}
	propose(t, n, "k new")
	n.Abort()
	defer n.stop()
	return copyOf(t, cfg).Dir
}

// onEachLayout runs f on healthy directories of each log store and vote format, with and without a journal.
func onEachLayout(t *testing.T, f func(t *testing.T, dir string)) {
	for _, c := range []struct {
		kind            string
		groups, version int
	}{
		{"wal", 1, 1}, {"wal", 2, features.V5}, {"wal", 1, features.Latest}, {"wal", 2, features.Latest},
		{"bolt", 1, 1}, {"bolt", 2, features.V5}, {"bolt", 1, features.Latest}, {"bolt", 2, features.Latest},
	} {
		t.Run(fmt.Sprintf("%s, %d groups, version %d", c.kind, c.groups, c.version), func(t *testing.T) {
			t.Parallel()
			if c.version < features.Oldest {
				f(t, oldDirectory(t, c.kind, c.groups, c.version, time.Now(), "k old", "k new").Dir)
			} else {
				f(t, killedNode(t, c.kind, c.groups))
			}
		})
	}
}

func TestCheckAndAnUnconfirmedRecoveryChangeNothing(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	onEachLayout(t, func(t *testing.T, dir string) {
		other := copyOf(t, Config{Dir: dir}).Dir
		for _, prepare := range []func() error{
			func() error { return nil },
			func() error { return os.Remove(filepath.Join(dir, "lock")) },
			func() error { return os.MkdirAll(filepath.Join(dir, storage.RecoveringDir, "group-0"), 0o700) },
		} {
			if err := prepare(); err != nil {
				t.Fatal(err)
			}
			if findings := checkUnchanged(t, dir); !Healthy(findings) {
				t.Errorf("findings: %+v", findings)
			}
			requireUnchanged(t, dir, func() {
				requireUnchanged(t, other, func() {
					r, err := OpenRecovery(dir, []string{other}, nil, toyMachine)
					if err != nil {
						t.Fatal(err)
					}
					r.Close()
				})
			})
		}
		commitRecovery(t, dir)
		requireHealthy(t, dir)
	})
}

// A crash can leave a bbolt file that raft-boltdb has not opened yet.
func TestCheckTakesABoltFileWithoutBucketsAsEmpty(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	cfg := Config{Dir: killedNode(t, "bolt", 1)}
	for file, want := range map[string]string{stableDB: "terms and votes were lost", boltLog: "no entries after the snapshot"} {
		dir := copyOf(t, cfg).Dir
		remove(file)(t, dir)
		db, err := bbolt.Open(filepath.Join(dir, file), 0o600, &bbolt.Options{NoSync: true})
		if err != nil {
			t.Fatal(err)
		}
		if err := db.Close(); err != nil {
			t.Fatal(err)
		}
		resetWatermark(t, dir)
		if findings := fmt.Sprint(checkUnchanged(t, dir)); !strings.Contains(findings, want) {
			t.Errorf("%s: says nothing of %q: %s", file, want, findings)
		}
	}
}

func TestReadersAndNodesExcludeEachOther(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	requireInUse := func(t *testing.T, err error, want string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	cfg := testConfig(t, t.TempDir(), freeAddr(t))
	n := start(t, cfg)
	waitReady(t, n)
	_, err := Check(cfg.Dir, toyMachine)
	requireInUse(t, err, fmt.Sprintf("in use by another coordd (process %d)", os.Getpid()))
	remove("lock")(t, cfg.Dir)
	_, err = Check(cfg.Dir, toyMachine)
	requireInUse(t, err, "in use by another coordd (its lock file is missing)")
	n.stop()

	open := func() *Recovery {
		r, err := OpenRecovery(cfg.Dir, nil, nil, toyMachine)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(r.Close)
		return r
	}
	withoutLockFile := open()
	if _, err := Founded(cfg.Dir); err != nil { // creates the lock file
		t.Fatal(err)
	}
	_, err = withoutLockFile.Commit(noteBeside)
	requireInUse(t, err, "has been used by another coordd since it was read")
	withoutLockFile.Close()

	first, second := open(), open()
	requireHealthy(t, cfg.Dir)
	_, err = tryStart(t, cfg)
	requireInUse(t, err, "in use by another coordd (check or recover)")
	_, err = first.Commit(noteBeside)
	requireInUse(t, err, "in use by another coordd (check or recover)")
	if _, err := second.Commit(noteBeside); err != nil {
		t.Fatal(err)
	}
	second.Close()
	_, err = first.Commit(noteBeside)
	requireInUse(t, err, "in use by another coordd")
}
