//go:build linux

package faultfs

import (
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"coordd/internal/testing/testrig/guard"
)

// FS is a mounted file system. Its faults may be set from any goroutine;
// PowerLoss and Close by one at a time.
type FS struct {
	Dir string // where it is mounted

	disk   *disk
	server *fuse.Server // nil when it is not mounted
}

// Options say what a file system is like.
type Options struct {
	// StrictNames has a new file's name reach the disk by an fsync of its folder
	// alone, which is all that POSIX promises. Without it an fsync of the file does,
	// as with ext4, XFS and btrfs.
	StrictNames bool
}

// Mount mounts an empty file system on a folder, which it makes. What it holds
// lies in the folder dir.disk, which is there afterwards.
func Mount(dir string, o Options) (*FS, error) {
	if err := Probe(); err != nil {
		return nil, err
	}
	return mount(dir, o)
}

func mount(dir string, o Options) (*FS, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	disk, err := openDisk(dir+".disk", o.StrictNames)
	if err != nil {
		return nil, err
	}
	f := &FS{Dir: dir, disk: disk}
	return f, f.mount()
}

// mount serves the disk. The file behind the mount must not leak into the
// processes that the test starts: they would keep it alive.
func (f *FS) mount() error {
	if err := guard.Mount(f.Dir); err != nil {
		return err
	}
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	var root operations = &node{disk: f.disk}
	var none time.Duration // nothing is remembered of names and sizes
	server, err := fs.Mount(f.Dir, root, &fs.Options{
		EntryTimeout: &none, AttrTimeout: &none, NegativeTimeout: &none,
		NullPermissions: true,
		MountOptions: fuse.MountOptions{
			FsName: f.Dir, Name: "faultfs", DirectMountStrict: true, DisableXAttrs: true, MaxWrite: 1 << 20,
			Logger: log.New(os.Stderr, "faultfs: ", 0),
		},
	})
	if err != nil {
		return fmt.Errorf("mount %s: %w", f.Dir, err)
	}
	f.server = server
	return closeOnExec()
}

// closeOnExec does for the open files of FUSE what the library does not.
func closeOnExec() error {
	open, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return err
	}
	for _, e := range open {
		var fd int
		to, err := os.Readlink("/proc/self/fd/" + e.Name())
		if err != nil || to != "/dev/fuse" {
			continue
		}
		if _, err := fmt.Sscan(e.Name(), &fd); err != nil {
			return err
		}
		syscall.CloseOnExec(fd)
	}
	return nil
}

// busyWithin is how long a file system may stay in use after its users are gone.
const busyWithin = 5 * time.Second

// unmount ends the mount, and with it all that the kernel remembers of files.
func (f *FS) unmount() error {
	if f.server == nil {
		return nil
	}
	err := syscall.Unmount(f.Dir, 0)
	for end := time.Now().Add(busyWithin); errors.Is(err, syscall.EBUSY) && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
		err = syscall.Unmount(f.Dir, 0)
	}
	if err != nil {
		return fmt.Errorf("unmount %s: %w", f.Dir, err)
	}
	f.server.Wait()
	f.server = nil
	return guard.MountEnded(f.Dir)
}

// Close heals all faults and unmounts. Where somebody still has a file open, it
// says so, and takes the file system from its place all the same.
func (f *FS) Close() error {
	f.disk.faults.healAll()
	err := f.unmount()
	if err != nil {
		err = errors.Join(err, syscall.Unmount(f.Dir, syscall.MNT_DETACH))
	}
	return err
}

// PowerLoss takes from the disk all that no fsync has put there. All processes
// that use it must have been killed. Faults stay. With r some of what was not
// synced survives, as pages and as changes of names; nil: nothing of it.
func (f *FS) PowerLoss(r *rand.Rand) (Loss, error) {
	if err := f.unmount(); err != nil {
		return Loss{}, err
	}
	loss, err := f.disk.lose(r)
	return loss, errors.Join(err, f.mount())
}

// Full refuses to write what needs more room, to files that the pattern means,
// with ENOSPC. What has its room already can be written, and be removed.
func (f *FS) Full(pattern string) *Fault {
	return f.disk.faults.add(&Fault{kind: full, pattern: pattern})
}

// FullThin refuses all that writes to the files, as a disk does that needs new
// room also for what is overwritten: a copy-on-write file system, a thin volume.
func (f *FS) FullThin(pattern string) *Fault {
	return f.disk.faults.add(&Fault{kind: full, pattern: pattern, thin: true})
}

// SyncError has the next times calls of fsync fail with EIO, without end where
// times is 0. What they should have written can be read and is never written, also
// when a later fsync succeeds. Names in a folder whose fsync fails are only not
// written yet.
func (f *FS) SyncError(pattern string, times int) *Fault {
	return f.disk.faults.add(&Fault{kind: syncError, pattern: pattern, most: int64(times)})
}

// SyncHang has fsync, after the first spared calls, not return until the fault is
// healed, or the caller is killed.
func (f *FS) SyncHang(pattern string, spared int) *Fault {
	return f.disk.faults.add(&Fault{kind: syncHang, pattern: pattern, spared: int64(spared)})
}

// SyncDelay has each fsync take so much longer.
func (f *FS) SyncDelay(pattern string, by time.Duration) *Fault {
	return f.disk.faults.add(&Fault{kind: syncDelay, pattern: pattern, delay: by})
}

// Heal ends all faults.
func (f *FS) Heal() { f.disk.faults.healAll() }

// Require fails a test if nothing can be mounted, unless COORDD_NO_FUSE=1 lets it be skipped.
func Require(t testing.TB) {
	if t.Helper(); os.Getenv("COORDD_NO_FUSE") == "1" {
		t.Skip("COORDD_NO_FUSE=1")
	}
	if err := Probe(); err != nil {
		t.Fatalf("the disk fault tests need root and FUSE; COORDD_NO_FUSE=1 skips them: %v", err)
	}
}

// Probe says why no file system can be mounted here; nil means that one can.
var Probe = sync.OnceValue(func() error {
	dir, err := os.MkdirTemp("", "faultfs-probe-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	at := filepath.Join(dir, "mnt")
	f, err := mount(at, Options{})
	if err != nil {
		return fmt.Errorf("no FUSE here (it needs /dev/fuse and the right to mount): %w", err)
	}
	err = os.WriteFile(filepath.Join(at, "file"), []byte("x"), 0o600)
	return errors.Join(err, f.Close())
})
