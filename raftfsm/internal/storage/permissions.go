package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// ownedNames match what coordd creates in a data directory. Others, such as lost+found, are
// ignored.
var ownedNames = []string{"lock", "*.json", "stable", "group-*", JournalDir, RecoveringDir}

// Accessible returns an error if dir is not a directory or coordd's files in it are not
// readable and writable, so that this is not mistaken for corruption. dir need not exist.
func Accessible(dir string) error { return checkAccess(dir, unix.R_OK|unix.W_OK) }

// Readable is Accessible for a directory that is only read.
func Readable(dir string) error { return checkAccess(dir, unix.R_OK) }

// checkAccess takes a mode as access(2) does.
func checkAccess(dir string, mode uint32) error {
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Lstat(dir); err == nil {
			return fmt.Errorf("data directory %s is a dangling symlink: is the disk mounted?", dir)
		}
		return nil
	}
	if err == nil && !info.IsDir() {
		return fmt.Errorf("data directory %s is not a directory", dir)
	}
	if err == nil {
		err = firstInaccessible(dir, mode)
	}
	switch {
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("data directory %s cannot be used: %w; the directory and its contents must belong to the user that coordd runs as (uid %d); this does not indicate corruption", dir, err, os.Geteuid())
	case errors.Is(err, unix.EROFS):
		return fmt.Errorf("data directory %s is not writable: %w; only coordd check can use a read-only directory", dir, err)
	case err != nil:
		return fmt.Errorf("data directory %s cannot be used: %w", dir, err)
	}
	return nil
}

func firstInaccessible(dir string, mode uint32) error {
	if err := accessible(dir, mode, false); err != nil {
		return err
	}
	for _, pattern := range ownedNames {
		found, _ := filepath.Glob(filepath.Join(dir, pattern))
		for _, path := range found {
			if err := accessible(path, mode, true); err != nil {
				return err
			}
		}
	}
	return nil
}

// accessible checks path and, if all is set, everything below it.
func accessible(path string, mode uint32, all bool) error {
	return filepath.WalkDir(path, func(path string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // it has just been removed
			return nil
		}
		if err != nil {
			return err
		}
		needed := mode
		if entry.IsDir() {
			needed |= unix.X_OK
		}
		if err := unix.Faccessat(unix.AT_FDCWD, path, needed, unix.AT_EACCESS); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return &fs.PathError{Op: "access", Path: path, Err: err}
		}
		if !all {
			return filepath.SkipAll
		}
		return nil
	})
}

// keepOwner gives files that root created, recursively, to the data directory's owner, so that
// the service user can start after a recovery or restore. os.Root keeps symlinks from
// redirecting it outside the directory.
func keepOwner(dir string, made ...string) error {
	info, err := os.Stat(dir)
	if err != nil || os.Geteuid() != 0 {
		return err
	}
	owner, known := info.Sys().(*syscall.Stat_t)
	if !known {
		return nil
	}
	within, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer within.Close()
	for _, name := range made {
		err = errors.Join(err, fs.WalkDir(within.FS(), name, func(name string, _ fs.DirEntry, err error) error {
			return errors.Join(err, within.Lchown(name, int(owner.Uid), int(owner.Gid)))
		}))
	}
	return err
}
