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
	return &Dir{Path: dir, locks: []*os.File{lock}}, nil
}

// InspectDir is LockDir for reading. It changes nothing, and keeps out nodes but not other readers. It takes every lock
// that a node may hold, because the lock file of a running node can have been deleted or replaced.
func InspectDir(dir string) (*Dir, error) {
	d := &Dir{Path: dir}
	for _, path := range []string{filepath.Join(dir, lockName), stableFolder(dir), StablePath(dir)} {
		lock, err := os.Open(path)
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			_ = d.Close() // it was only read
			return nil, fmt.Errorf("data directory %s cannot be used: %w", dir, err)
		}
		d.locks = append(d.locks, lock)
		if err := tryLock(lock, unix.LOCK_SH); err != nil {
			_ = d.Close()
			return nil, inUse(dir, lockOwner(dir))
		}
	}
	return d, nil
}

// lockStableFolder keeps readers out while a node runs, even if its lock file is deleted. The lock that bbolt holds
// does not do that, because StableDB.Upgrade reopens the file.
func lockStableFolder(dir string) (*os.File, error) {
	folder, err := os.Open(stableFolder(dir))
	if err != nil {
		return nil, err
	}
	if err := tryLock(folder, unix.LOCK_EX); err != nil {
		folder.Close()
		return nil, inUse(dir, "its lock file was missing")
	}
	return folder, nil
}

// LockForWriting exchanges the lock of InspectDir for that of LockDir. After an error the directory may be unlocked.
func (d *Dir) LockForWriting() error {
	path := filepath.Join(d.Path, lockName)
	hadLockFile := len(d.locks) > 0 && d.locks[0].Name() == path
	if !hadLockFile && Exists(path) {
		return fmt.Errorf("data directory %s has been used by another coordd since it was read", d.Path)
	}
	_ = d.Close() // it was only read
	locked, err := LockDir(d.Path)
	if err != nil {
		return err
	}
	d.locks = locked.locks
	return nil
}

// Close releases the locks.
func (d *Dir) Close() (err error) {
	for _, lock := range d.locks {
		err = errors.Join(err, unlock(lock))
	}
	return err
}

// unlock releases and closes a locked file, which may be nil.
func unlock(lock *os.File) error {
	if lock == nil {
		return nil
	}
	_ = tryLock(lock, unix.LOCK_UN) // a child process shares the file until its exec
	return lock.Close()
}

func tryLock(f *os.File, how int) error { return unix.Flock(int(f.Fd()), how|unix.LOCK_NB) }

// lockOwner describes the process that has the exclusive lock.
func lockOwner(dir string) string {
	pid, err := os.ReadFile(filepath.Join(dir, lockName))
	if err != nil || len(pid) == 0 {
		return "its lock file is missing"
	}
	return "process " + strings.TrimSpace(string(pid))
}

func inUse(dir, by string) error {
	return fmt.Errorf("data directory %s is in use by another coordd (%s)", dir, by)
}
