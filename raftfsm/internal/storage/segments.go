package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/coreos/etcd/pkg/fileutil"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
	"golang.org/x/sys/unix"
)

// maxLostSegments is how many segments a log may add while its directory is lost. It may get no snapshot
// meanwhile, and a full disk would stop the writes of the whole group, not only this node.
const maxLostSegments = 64

// segmentDir creates and deletes a log's segments through a handle of its directory, not by path.
// raft-wal never repeats a failed rotation, so an error here stops the node. If the directory was
// moved or deleted, the operator first needs time for a backup. raft-wal creates one segment at a time.
type segmentDir struct {
	types.VFS
	handle       *os.File
	location     location
	descriptors  *Descriptors
	lostSegments int
}

func openSegmentDir(path string, descriptors *Descriptors) (d *segmentDir, err error) {
	d = &segmentDir{VFS: fs.New(), descriptors: descriptors}
	if d.location, err = locate(path); err != nil {
		return nil, err
	}
	d.handle, err = os.Open(path)
	return d, err
}

// Create implements types.VFS.
func (d *segmentDir) Create(_, name string, size uint64) (types.WritableFile, error) {
	switch lost := d.location.check(); {
	case lost == nil:
		d.lostSegments = 0
	case d.lostSegments == maxLostSegments:
		return nil, fmt.Errorf("%w, and %d log segments have been filled since", lost, maxLostSegments)
	default:
		d.lostSegments++
	}
	var f *os.File
	err := d.descriptors.Retry(func() (err error) {
		f, err = d.create(name)
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := fileutil.Preallocate(f, int64(size), true); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &newSegment{File: f, unsyncedDir: d.handle}, nil
}

func (d *segmentDir) create(name string) (*os.File, error) {
	path := filepath.Join(d.handle.Name(), name)
	for {
		fd, err := unix.Openat(int(d.handle.Fd()), name, unix.O_CREAT|unix.O_EXCL|unix.O_RDWR|unix.O_CLOEXEC, 0o600)
		switch err {
		case nil:
			return os.NewFile(uintptr(fd), path), nil
		case unix.EINTR:
		case unix.ENOENT:
			return createUnlinked(path)
		default:
			return nil, &os.PathError{Op: "open", Path: path, Err: err}
		}
	}
}

// createUnlinked returns a file without a name, like the other segments of a deleted log. It is as
// close to path as possible, and so most likely on the same disk.
func createUnlinked(path string) (f *os.File, err error) {
	const pattern = ".coordd-segment-"
	for f == nil && path != filepath.Dir(path) {
		path = filepath.Dir(path)
		f, _ = os.CreateTemp(path, pattern) // the directory may be gone too, or read-only
	}
	if f == nil {
		if f, err = os.CreateTemp("", pattern); err != nil {
			return nil, err
		}
	}
	_ = os.Remove(f.Name()) // whatever is deleting the directory may have been faster
	return f, nil
}

// OpenWriter implements types.VFS. It syncs the directory first, since a killed process may have left the name of
// the segment in the page cache only.
func (d *segmentDir) OpenWriter(dir, name string) (types.WritableFile, error) {
	if err := d.handle.Sync(); err != nil {
		return nil, err
	}
	return d.VFS.OpenWriter(dir, name)
}

// Delete implements types.VFS.
func (d *segmentDir) Delete(_, name string) error {
	if err := unix.Unlinkat(int(d.handle.Fd()), name, 0); err != nil && err != unix.ENOENT {
		return &os.PathError{Op: "remove", Path: filepath.Join(d.handle.Name(), name), Err: err}
	}
	return d.handle.Sync()
}

// newSegment makes its name durable with its first contents. One goroutine at a time syncs it.
type newSegment struct {
	*os.File
	unsyncedDir *os.File // nil once it has been synced
}

// Sync implements types.WritableFile.
func (s *newSegment) Sync() error {
	if err := s.File.Sync(); err != nil || s.unsyncedDir == nil {
		return err
	}
	if err := s.unsyncedDir.Sync(); err != nil {
		return err
	}
	s.unsyncedDir = nil
	return nil
}
