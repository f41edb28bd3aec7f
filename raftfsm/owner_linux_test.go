package raftfsm

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"coordd/internal/testing/short"
	"coordd/raftfsm/internal/storage"
)

// somebody is a user other than root, whether the system has a name for it or not.
const somebody = 65534

// givenAway makes a folder and all in it somebody's, where the test may do so.
func givenAway(t *testing.T, dir string) {
	t.Helper()
	if os.Geteuid() != 0 {
		return
	}
	if err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error { return os.Lchown(path, somebody, somebody) }); err != nil {
		t.Fatal(err)
	}
	// What is above it is the test's own.
	for above := filepath.Dir(dir); above != os.TempDir() && above != "/"; above = filepath.Dir(above) {
		if err := os.Chmod(above, 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

// asSomebody runs f with the rights that somebody has on files. A test that is not root's
// has no others.
func asSomebody(f func()) {
	if os.Geteuid() == 0 {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		_, _ = unix.SetfsuidRetUid(somebody)
		defer func() { _, _ = unix.SetfsuidRetUid(0) }()
	}
	f()
}

// What belongs to another user is no damage, and who is told that it is throws good data away.
func TestAForeignFileIsNoDamage(t *testing.T) {
	short.Skip(t)
	whole := wholeFolder(t, "wal")
	for _, locked := range []string{".", storage.NodeFileName, "group-1", "group-1/log/wal-meta.db", "stable/stable.db"} {
		t.Run(locked, func(t *testing.T) {
			cfg := copyOf(t, whole)
			givenAway(t, cfg.Dir)
			path := filepath.Join(cfg.Dir, locked)
			if err := os.Chmod(path, 0); err != nil {
				t.Fatal(err)
			}
			asSomebody(func() {
				_, checked := Check(cfg.Dir, func(uint32, int) Machine { return newToy() })
				_, started := storage.OpenDir(cfg.Dir)
				for _, err := range []error{checked, started} {
					if err == nil || !strings.Contains(err.Error(), path+": permission denied; the directory and its contents must belong to the user") {
						t.Errorf("the error is %v", err)
					}
				}
			})
			_ = os.Chmod(path, 0o700) // so that it can be removed
		})
	}
}

func TestCheckNeedsNoWritePermission(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	onEachLayout(t, func(t *testing.T, dir string) {
		want := requireHealthy(t, dir)
		givenAway(t, dir)
		eachFile(t, dir, func(path string, info fs.FileInfo) error { return os.Chmod(path, info.Mode()&^0o222) })
		defer eachFile(t, dir, func(path string, info fs.FileInfo) error { return os.Chmod(path, info.Mode()|0o200) })
		asSomebody(func() {
			if got, err := Check(dir, toyMachine); err != nil || !slices.Equal(got, want) {
				t.Errorf("got %v, %v\nwant %v", got, err, want)
			}
			if _, err := OpenRecovery(dir, nil, nil, toyMachine); !errors.Is(err, fs.ErrPermission) {
				t.Errorf("a recovery that could not commit begins with %v", err)
			}
		})
	})
}

// What lies beside coordd's files, as lost+found does, may be another's.
func TestOtherFilesMayBeForeign(t *testing.T) {
	dir := t.TempDir()
	givenAway(t, dir)
	if err := os.Mkdir(filepath.Join(dir, "lost+found"), 0); err != nil {
		t.Fatal(err)
	}
	asSomebody(func() {
		if err := Accessible(dir); err != nil {
			t.Error(err)
		}
	})
}

// Root may check and recover the folder of another user, who can start on it after that.
func TestRecoveryKeepsTheOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give files away")
	}
	cfg := wholeFolder(t, "wal")
	if err := os.Remove(filepath.Join(cfg.Dir, "lock")); err != nil {
		t.Fatal(err)
	}
	givenAway(t, cfg.Dir)
	r, err := OpenRecovery(cfg.Dir, nil, nil, func(uint32, int) Machine { return newToy() })
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Commit(func(string) error { return nil }); err != nil {
		t.Fatal(err)
	}
	r.Close()
	err = filepath.WalkDir(cfg.Dir, func(path string, entry fs.DirEntry, err error) error {
		info, infoErr := entry.Info()
		if infoErr == nil && info.Sys().(*syscall.Stat_t).Uid != somebody {
			t.Errorf("%s is root's", path)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}
