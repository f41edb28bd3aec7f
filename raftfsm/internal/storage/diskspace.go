package storage

import (
	"errors"
	"fmt"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// lowSpace is the size of a raft-wal segment. A disk with less free space counts as full.
const lowSpace = 64 << 20

// ExplainDiskFull adds a hint to err if the disk that holds path is full. Libraries do not
// always preserve ENOSPC.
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

// freeBytes returns the space available to an unprivileged user.
func freeBytes(path string) (free uint64, known bool) {
	var stat unix.Statfs_t
	if unix.Statfs(path, &stat) != nil && unix.Statfs(filepath.Dir(path), &stat) != nil {
		return 0, false
	}
	return stat.Bavail * uint64(stat.Bsize), true
}
