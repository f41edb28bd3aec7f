package storage

import (
	"errors"
	"fmt"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// scarce is how little room on a disk is worth a word beside an error: less
// than a new file of raft-wal's takes.
const lowSpace = 64 << 20

// ExplainDiskFull adds to an error of writing near path that the disk is full, if it
// is. Libraries do not always pass the reason on.
func ExplainDiskFull(path string, err error) error {
	if err == nil {
		return nil
	}
	free, known := freeBytes(path)
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) || known && free < lowSpace {
		return fmt.Errorf("%w (the disk is full: %d MB are free; free disk space and restart the node)", err, free>>20)
	}
	return err
}

// freeBytes is how much an ordinary user may still write beside path.
func freeBytes(path string) (free uint64, known bool) {
	var stat unix.Statfs_t
	if unix.Statfs(path, &stat) != nil && unix.Statfs(filepath.Dir(path), &stat) != nil {
		return 0, false
	}
	return stat.Bavail * uint64(stat.Bsize), true
}
