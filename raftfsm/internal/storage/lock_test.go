package storage

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// Upgrade closes the file for a moment. A reader that got in then would keep the node from reopening it.
func TestAnOpenStableStoreKeepsReadersOutWithoutALockFile(t *testing.T) {
	dir := t.TempDir()
	db, err := OpenStable(dir, false)
	if err != nil {
		t.Fatal(err)
	}
	if err := db.file.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := InspectDir(dir); err == nil || !strings.Contains(err.Error(), "is in use") {
		t.Fatalf("a reader beside the store got %v", err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}

	reader, err := InspectDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := OpenStable(dir, true); err == nil || !strings.Contains(err.Error(), "is in use") {
		t.Fatalf("the store beside a reader got %v", err)
	}
	if err := reader.Close(); err != nil {
		t.Fatal(err)
	}
	if db, err = OpenStable(dir, true); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
}

// An older node locks only the lock file and the store's file. A refused start leaves a new lock file that nobody holds.
func TestReadersRespectEachLockOfANode(t *testing.T) {
	dir := t.TempDir()
	closeStable(t, openTestStable(t, dir))
	if err := os.WriteFile(filepath.Join(dir, lockName), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{filepath.Join(dir, lockName), stableFolder(dir), StablePath(dir)} {
		held, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := tryLock(held, unix.LOCK_EX); err != nil {
			t.Fatal(err)
		}
		if _, err := InspectDir(dir); err == nil || !strings.Contains(err.Error(), "is in use") {
			t.Errorf("with a lock on %s, a reader got %v", path, err)
		}
		if err := unlock(held); err != nil {
			t.Fatal(err)
		}
	}
	d, err := LockDir(dir)
	if err != nil {
		t.Fatalf("a refused reader has kept a lock: %v", err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}
