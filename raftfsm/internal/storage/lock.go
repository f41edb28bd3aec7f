package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// A process that writes to a data directory has an exclusive lock on this file, and stores its ID there. One that
// only reads has a shared lock.
const lockName = "lock"

// LockDir locks an existing data directory until Close or process exit. It does not load
// node.json.
func LockDir(dir string) (*Dir, error) {
	if err := Accessible(dir); err != nil {
		return nil, err
	}
	lock, err := os.OpenFile(filepath.Join(dir, lockName), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("data directory %s is not writable: %w", dir, err)
	}
	if err := tryLock(lock, unix.LOCK_EX); err != nil {
		defer lock.Close()
		if tryLock(lock, unix.LOCK_SH) == nil {
			return nil, inUse(dir, "check or recover")
		}
		return nil, inUse(dir, lockOwner(dir))
	}
	releaseBallastIfFull(dir)
	err = errors.Join(keepOwner(dir, lockName), lock.Truncate(0))
	if err == nil {
		_, err = lock.WriteString(strconv.Itoa(os.Getpid()) + "\n")
	}
	if err != nil {
		lock.Close()
		return nil, fmt.Errorf("data directory %s is not writable: %w", dir, err)
	}
	return &Dir{Path: dir, lock: lock}, nil
}

// InspectDir is LockDir for reading. It changes nothing, and keeps out nodes but not other readers.
func InspectDir(dir string) (*Dir, error) {
	lock, err := os.Open(filepath.Join(dir, lockName))
	if errors.Is(err, os.ErrNotExist) {
		lock, err = os.Open(StablePath(dir)) // bbolt locks it for as long as a node runs
	}
	switch {
	case errors.Is(err, os.ErrNotExist):
		return &Dir{Path: dir}, nil
	case err != nil:
		return nil, fmt.Errorf("data directory %s cannot be used: %w", dir, err)
	}
	if err := tryLock(lock, unix.LOCK_SH); err != nil {
		lock.Close()
		return nil, inUse(dir, lockOwner(dir))
	}
	return &Dir{Path: dir, lock: lock}, nil
}

// LockForWriting exchanges the lock of InspectDir for that of LockDir. After an error the directory may be unlocked.
func (d *Dir) LockForWriting() error {
	path := filepath.Join(d.Path, lockName)
	hadLockFile := d.lock != nil && d.lock.Name() == path
	if !hadLockFile && Exists(path) {
		return fmt.Errorf("data directory %s has been used by another coordd since it was read", d.Path)
	}
	_ = d.Close() // it was only read
	locked, err := LockDir(d.Path)
	if err != nil {
		return err
	}
	d.lock = locked.lock
	return nil
}

// Close releases the lock.
func (d *Dir) Close() error {
	if d.lock == nil {
		return nil
	}
	_ = tryLock(d.lock, unix.LOCK_UN) // a child process shares the file until its exec
	return d.lock.Close()
}

func tryLock(f *os.File, how int) error { return unix.Flock(int(f.Fd()), how|unix.LOCK_NB) }

// lockOwner describes the process that has the exclusive lock.
func lockOwner(dir string) string {
	pid, err := os.ReadFile(filepath.Join(dir, lockName))
	if err != nil {
		return "its lock file is missing"
	}
	return "process " + strings.TrimSpace(string(pid))
}

func inUse(dir, by string) error {
	return fmt.Errorf("data directory %s is in use by another coordd (%s)", dir, by)
}
