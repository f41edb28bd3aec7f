//go:build linux

package faultfs

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"syscall"
)

// disk is a folder of files together with what of them would survive a loss of
// power. It knows nothing of FUSE. Paths are relative to root: those of files
// that can be seen begin with tree, those of removed ones with gone.
type disk struct {
	root   string
	strict bool // names reach the disk by an fsync of their folder alone
	faults faults

	mu      sync.Mutex // guards all below, and the folder
	files   map[uint64]*file
	journal []*change // of names, the oldest first: what is not yet on disk
	graves  int       // removed files so far, for their names
}

const (
	tree = "tree"
	gone = "gone"
)

func openDisk(root string, strict bool) (*disk, error) {
	for _, name := range []string{tree, gone} {
		if err := os.MkdirAll(filepath.Join(root, name), 0o700); err != nil {
			return nil, err
		}
	}
	return &disk{root: root, strict: strict, files: map[uint64]*file{}}, nil
}

// at is where a path of the disk lies.
func (d *disk) at(path string) string { return filepath.Join(d.root, path) }

// stat describes a file or folder.
func (d *disk) stat(path string) (st syscall.Stat_t, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	err = syscall.Lstat(d.at(path), &st)
	return st, err
}

// list names what is in a folder.
func (d *disk) list(path string) ([]os.DirEntry, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return os.ReadDir(d.at(path))
}

// open opens a file that is there; each open needs a close.
func (d *disk) open(path string) (*file, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f, err := os.OpenFile(d.at(path), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	return d.track(f)
}

// create makes a file that is not there.
func (d *disk) create(path string, perm os.FileMode) (*file, error) {
	if d.faults.full(path, false) {
		return nil, syscall.ENOSPC
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	f, err := os.OpenFile(d.at(path), os.O_RDWR|os.O_CREATE|os.O_EXCL, perm)
	if err != nil {
		return nil, err
	}
	d.note(&change{kind: made, path: path})
	return d.track(f)
}

// track finds what is known of a file that was just opened; it needs mu.
func (d *disk) track(f *os.File) (*file, error) {
	info, err := f.Stat()
	if err != nil {
		f.Close()
		return nil, err
	}
	ino := info.Sys().(*syscall.Stat_t).Ino
	known := d.files[ino]
	if known == nil {
		known = newFile(ino, f, info.Size())
		d.files[ino] = known
	} else {
		f.Close() // one is enough
	}
	known.opens++
	return known, nil
}

// close undoes one open. What is not on disk stays known.
func (d *disk) close(f *file) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	f.opens--
	if f.opens > 0 || !f.settled() {
		return nil
	}
	delete(d.files, f.ino)
	return f.os.Close()
}

// read fills b from an offset; at the end of the file it is less.
func (d *disk) read(f *file, b []byte, off int64) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return f.os.ReadAt(b, off)
}

// write changes a file that is open, under the name path.
func (d *disk) write(f *file, path string, b []byte, off int64) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	end := off + int64(len(b))
	if d.faults.full(path, end <= f.allocated) {
		return 0, syscall.ENOSPC
	}
	if err := f.keep(off, end); err != nil {
		return 0, err
	}
	n, err := f.os.WriteAt(b, off)
	f.allocated = max(f.allocated, off+int64(n))
	return n, err
}

// truncate changes a file's size. What it adds takes no room.
func (d *disk) truncate(f *file, size int64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := f.keep(size, f.durable); err != nil {
		return err
	}
	f.allocated = min(f.allocated, size)
	return f.os.Truncate(size)
}

// allocate takes room for a part of a file, as fallocate does.
func (d *disk) allocate(f *file, path string, off, size int64, mode uint32) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.faults.full(path, off+size <= f.allocated) {
		return syscall.ENOSPC
	}
	if err := syscall.Fallocate(int(f.os.Fd()), mode, off, size); err != nil {
		return err
	}
	f.allocated = max(f.allocated, off+size)
	return nil
}

// sync puts a file on disk, and by the way its name if it is new.
func (d *disk) sync(f *file, path string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.faults.syncError(path) {
		f.fail()
		return syscall.EIO
	}
	if !d.strict {
		d.settle(func(c *change) bool { return c.kind == made && within(path, c.path) })
	}
	return f.sync()
}

// syncFolder puts the names in a folder on disk.
func (d *disk) syncFolder(path string) error {
	if d.faults.syncError(path) {
		return syscall.EIO
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.settle(func(c *change) bool { return c.in(path) })
	return nil
}

// Loss is what a loss of power has cost.
type Loss struct {
	Files int // that had something to lose
	Pages int // of 4 KiB that went back to what they were when they were last synced
	Torn  int // pages that survived though nobody had synced them
	Names int // made, removed or changed, and back as before
}

// lose takes the disk back to what had been synced. With r some of the rest
// survives: any page, and the changes of names up to some moment. Nothing may
// be open.
func (d *disk) lose(r *rand.Rand) (l Loss, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, ino := range sortedKeys(d.files) { // the same with the same seed
		f := d.files[ino]
		if err := f.lose(r, &l); err != nil {
			return l, err
		}
		if err := f.os.Close(); err != nil {
			return l, err
		}
	}
	clear(d.files)
	survives := 0
	if r != nil {
		survives = r.IntN(len(d.journal) + 1)
	}
	for len(d.journal) > survives {
		if err := d.undo(); err != nil {
			return l, err
		}
		l.Names++
	}
	d.settle(func(*change) bool { return true })
	return l, nil
}
