package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft-wal/fs"
	"golang.org/x/sys/unix"
)

// Amounts of free disk space, in bytes.
const (
	// lowSpace is the size of the largest log segment. With less, a failed write is blamed on the disk.
	lowSpace = 64 << 20
	// logSpace is left to the log by snapshots, because a failed append is fatal.
	logSpace = 2 * SegmentSize
)

// ExplainDiskFull adds a hint to err if the disk that holds path is full. Libraries do not
// always preserve ENOSPC.
func ExplainDiskFull(path string, err error) error {
	if err == nil {
		return nil
	}
	free, total := DiskSpace(path)
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) || total > 0 && free < lowSpace {
		return fmt.Errorf("%w (the disk is full: %d MB are free; free disk space and restart the node)", err, free>>20)
	}
	return err
}

// DiskSpace returns the bytes that an unprivileged user can still write to the file system
// that holds path, and its size. Both are 0 if they are unknown.
func DiskSpace(path string) (free, total int64) {
	var stat unix.Statfs_t
	if unix.Statfs(path, &stat) != nil && unix.Statfs(filepath.Dir(path), &stat) != nil {
		return 0, 0
	}
	bytes := func(blocks uint64) int64 {
		return int64(min(blocks, 1<<60/uint64(max(stat.Bsize, 1)))) * int64(stat.Bsize)
	}
	return bytes(stat.Bavail), bytes(stat.Blocks)
}

// The ballast is a file without contents. Deleting it keeps the log writable for a while after
// another program has filled the disk.
const (
	ballastName = "ballast"
	ballastSize = 16 << 20
)

// AdjustBallast deletes a data directory's ballast if free bytes would not hold another log
// segment, and reports that. It creates the ballast if there is ample space.
func AdjustBallast(dir string, free int64) (released bool) {
	path := filepath.Join(dir, ballastName)
	if free <= SegmentSize {
		return os.Remove(path) == nil
	}
	if free < 3*ballastSize {
		return false
	}
	if info, err := os.Stat(path); err == nil && info.Size() == ballastSize {
		return false
	}
	_ = os.Remove(path) // an interrupted attempt
	if f, err := fs.New().Create(dir, ballastName, ballastSize); err == nil {
		_ = f.Close() // nothing was written
	}
	return false
}

// releaseBallastIfFull lets a node or an offline tool start on a full disk.
func releaseBallastIfFull(dir string) {
	if free, total := DiskSpace(dir); total > 0 && free <= SegmentSize {
		AdjustBallast(dir, free)
	}
}
