//go:build linux

package faultfs

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"

	fusefs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// node is a file or folder as FUSE knows it: a name in a tree, and the disk.
// What it does not implement (links, devices, extended attributes) is refused.
type node struct {
	fusefs.Inode
	disk *disk
}

// operations are what a node implements. The library would leave one out in silence
// whose signature is wrong.
type operations interface {
	fusefs.InodeEmbedder
	fusefs.NodeLookuper
	fusefs.NodeGetattrer
	fusefs.NodeSetattrer
	fusefs.NodeOpener
	fusefs.NodeCreater
	fusefs.NodeReleaser
	fusefs.NodeReader
	fusefs.NodeWriter
	fusefs.NodeAllocater
	fusefs.NodeFsyncer
	fusefs.NodeFlusher
	fusefs.NodeMkdirer
	fusefs.NodeUnlinker
	fusefs.NodeRmdirer
	fusefs.NodeRenamer
	fusefs.NodeReaddirer
	fusefs.NodeStatfser
}

// handle is an open file.
type handle struct{ *file }

// path is where the node lies on the disk.
func (n *node) path() string { return path.Join(tree, n.Path(n.Root())) }

func (n *node) child(name string) string { return path.Join(n.path(), name) }

// errno is an error as FUSE wants it.
func errno(err error) syscall.Errno {
	var no syscall.Errno
	switch {
	case err == nil:
		return 0
	case errors.As(err, &no):
		return no
	case errors.Is(err, fs.ErrNotExist):
		return syscall.ENOENT
	}
	return syscall.EIO
}

// show makes the node of a file that is there.
func (n *node) show(ctx context.Context, path string, out *fuse.EntryOut) (*fusefs.Inode, syscall.Errno) {
	st, err := n.disk.stat(path)
	if err != nil {
		return nil, errno(err)
	}
	out.FromStat(&st)
	return n.NewInode(ctx, &node{disk: n.disk}, fusefs.StableAttr{Mode: st.Mode & syscall.S_IFMT, Ino: st.Ino}), 0
}

// Lookup implements fusefs.NodeLookuper.
func (n *node) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*fusefs.Inode, syscall.Errno) {
	return n.show(ctx, n.child(name), out)
}

// Getattr implements fusefs.NodeGetattrer.
func (n *node) Getattr(_ context.Context, h fusefs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	var st syscall.Stat_t
	var err error
	if open, is := h.(handle); is {
		err = syscall.Fstat(int(open.os.Fd()), &st)
	} else {
		st, err = n.disk.stat(n.path())
	}
	out.FromStat(&st)
	return errno(err)
}

// Setattr implements fusefs.NodeSetattrer: sizes and permissions; times are let be.
func (n *node) Setattr(ctx context.Context, h fusefs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	if mode, is := in.GetMode(); is {
		if err := os.Chmod(n.disk.at(n.path()), os.FileMode(mode)&fs.ModePerm); err != nil {
			return errno(err)
		}
	}
	if size, is := in.GetSize(); is {
		if err := n.truncate(h, int64(size)); err != nil {
			return errno(err)
		}
	}
	return n.Getattr(ctx, h, out)
}

func (n *node) truncate(h fusefs.FileHandle, size int64) error {
	if open, is := h.(handle); is {
		return n.disk.truncate(open.file, size)
	}
	f, err := n.disk.open(n.path())
	if err != nil {
		return err
	}
	return errors.Join(n.disk.truncate(f, size), n.disk.close(f))
}

// Open implements fusefs.NodeOpener.
func (n *node) Open(_ context.Context, flags uint32) (fusefs.FileHandle, uint32, syscall.Errno) {
	f, err := n.disk.open(n.path())
	if err == nil && flags&syscall.O_TRUNC != 0 {
		err = n.disk.truncate(f, 0)
	}
	if err != nil {
		return nil, 0, errno(err)
	}
	return handle{f}, 0, 0
}

// Create implements fusefs.NodeCreater.
func (n *node) Create(ctx context.Context, name string, _ uint32, mode uint32, out *fuse.EntryOut) (*fusefs.Inode, fusefs.FileHandle, uint32, syscall.Errno) {
	f, err := n.disk.create(n.child(name), os.FileMode(mode)&fs.ModePerm)
	if err != nil {
		return nil, nil, 0, errno(err)
	}
	inode, no := n.show(ctx, n.child(name), out)
	return inode, handle{f}, 0, no
}

// Release implements fusefs.NodeReleaser.
func (n *node) Release(_ context.Context, h fusefs.FileHandle) syscall.Errno {
	return errno(n.disk.close(h.(handle).file))
}

// Read implements fusefs.NodeReader.
func (n *node) Read(_ context.Context, h fusefs.FileHandle, b []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	got, err := n.disk.read(h.(handle).file, b, off)
	if err == io.EOF {
		err = nil
	}
	return fuse.ReadResultData(b[:got]), errno(err)
}

// Write implements fusefs.NodeWriter.
func (n *node) Write(_ context.Context, h fusefs.FileHandle, b []byte, off int64) (uint32, syscall.Errno) {
	done, err := n.disk.write(h.(handle).file, n.path(), b, off)
	return uint32(done), errno(err)
}

// Allocate implements fusefs.NodeAllocater.
func (n *node) Allocate(_ context.Context, h fusefs.FileHandle, off, size uint64, mode uint32) syscall.Errno {
	return errno(n.disk.allocate(h.(handle).file, n.path(), int64(off), int64(size), mode))
}

// Fsync implements fusefs.NodeFsyncer, for files and folders. FUSE asks in the
// same way for fdatasync.
func (n *node) Fsync(ctx context.Context, h fusefs.FileHandle, _ uint32) syscall.Errno {
	var thread uint32
	if caller, is := fuse.FromContext(ctx); is {
		thread = caller.Pid
	}
	if no := n.disk.faults.wait(ctx, thread, n.path()); no != 0 {
		return no
	}
	if open, is := h.(handle); is {
		return errno(n.disk.sync(open.file, n.path()))
	}
	return errno(n.disk.syncFolder(n.path()))
}

// Flush implements fusefs.NodeFlusher: closing a file puts nothing on disk.
func (n *node) Flush(context.Context, fusefs.FileHandle) syscall.Errno { return 0 }

// Mkdir implements fusefs.NodeMkdirer.
func (n *node) Mkdir(ctx context.Context, name string, mode uint32, out *fuse.EntryOut) (*fusefs.Inode, syscall.Errno) {
	if err := n.disk.mkdir(n.child(name), os.FileMode(mode)&fs.ModePerm); err != nil {
		return nil, errno(err)
	}
	return n.show(ctx, n.child(name), out)
}

// Unlink implements fusefs.NodeUnlinker.
func (n *node) Unlink(_ context.Context, name string) syscall.Errno {
	return errno(n.disk.remove(n.child(name), false))
}

// Rmdir implements fusefs.NodeRmdirer.
func (n *node) Rmdir(_ context.Context, name string) syscall.Errno {
	return errno(n.disk.remove(n.child(name), true))
}

// Rename implements fusefs.NodeRenamer.
func (n *node) Rename(_ context.Context, name string, to fusefs.InodeEmbedder, as string, flags uint32) syscall.Errno {
	if flags != 0 {
		return syscall.EINVAL
	}
	return errno(n.disk.rename(n.child(name), path.Join(tree, to.EmbeddedInode().Path(n.Root()), as)))
}

// Readdir implements fusefs.NodeReaddirer.
func (n *node) Readdir(context.Context) (fusefs.DirStream, syscall.Errno) {
	found, err := n.disk.list(n.path())
	if err != nil {
		return nil, errno(err)
	}
	var entries []fuse.DirEntry
	for _, e := range found {
		mode := uint32(syscall.S_IFREG)
		if e.IsDir() {
			mode = syscall.S_IFDIR
		}
		entries = append(entries, fuse.DirEntry{Name: e.Name(), Mode: mode})
	}
	return fusefs.NewListDirStream(entries), 0
}

// Statfs implements fusefs.NodeStatfser: a full disk has no room.
func (n *node) Statfs(_ context.Context, out *fuse.StatfsOut) syscall.Errno {
	var st syscall.Statfs_t
	if err := syscall.Statfs(filepath.Clean(n.disk.root), &st); err != nil {
		return errno(err)
	}
	out.FromStatfsT(&st)
	if n.disk.faults.on(full, n.path()) != nil {
		out.Bfree, out.Bavail = 0, 0
	}
	return 0
}
