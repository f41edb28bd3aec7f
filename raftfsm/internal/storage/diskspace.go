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
	if path == "" || unix.Statfs(path, &stat) != nil && unix.Statfs(filepath.Dir(path), &stat) != nil {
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
	minBallast  = 4 * SegmentSize
)

// ReleaseBallast deletes a data directory's ballast if free bytes would not hold another log
// segment, and reports that.
func ReleaseBallast(dir string, free int64) bool {
	return free <= SegmentSize && os.Remove(filepath.Join(dir, ballastName)) == nil
}

// SizeBallast gives a data directory a ballast for so many groups, or the smallest one, if there
// is ample space for it. Logs that grow evenly all need a new segment before any can free one, so
// it has a segment for each group besides logSpace.
func SizeBallast(dir string, free int64, groups int) {
	path := filepath.Join(dir, ballastName)
	var current int64
	if info, err := os.Stat(path); err == nil {
		current = info.Size()
	}
	size := max(minBallast, logSpace+int64(groups)*SegmentSize)
	if size > current && free < 3*size {
		if size = minBallast; size <= current || free < 3*size {
			return
		}
	}
	if size == current {
		return
	}
	_ = os.Remove(path)
	if f, err := fs.New().Create(dir, ballastName, uint64(size)); err == nil {
		_ = f.Close() // nothing was written
	}
}

// releaseBallastIfFull lets a node or an offline tool start on a full disk.
func releaseBallastIfFull(dir string) {
	if free, total := DiskSpace(dir); total > 0 {
		ReleaseBallast(dir, free)
	}
}
