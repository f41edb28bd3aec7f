//go:build linux

package faultfs

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
)

func requireMounts(t *testing.T) {
	t.Helper()
	short.Skip(t)
	Require(t)
}

// .ci/run asks this test whether the machine can run the disk fault tests.
func TestMountsArePossible(t *testing.T) { requireMounts(t) }

func mounted(t *testing.T) *FS {
	t.Helper()
	requireMounts(t)
	f, err := Mount(filepath.Join(t.TempDir(), "mnt"), Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
		if isMounted(t, f.Dir) {
			t.Errorf("%s is still mounted", f.Dir)
		}
	})
	return f
}

func isMounted(t *testing.T, dir string) bool {
	t.Helper()
	text, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		t.Fatal(err)
	}
	return strings.Contains(string(text), " "+dir+" ")
}

func requireText(t *testing.T, path, want string) {
	t.Helper()
	got, err := os.ReadFile(path)
	if err != nil || string(got) != want {
		t.Errorf("%s holds %q, wanted %q (%v)", path, got, want, err)
	}
}

// Through the kernel it is a file system, and what was not synced is gone after
// a loss, also where the kernel had it in memory.
func TestMount(t *testing.T) {
	f := mounted(t)
	at := func(name string) string { return filepath.Join(f.Dir, name) }
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.MkdirAll(at("d/e"), 0o700))
	file, err := os.Create(at("d/e/a"))
	must(err)
	_, err = file.WriteString("synced")
	must(err)
	must(file.Sync())
	_, err = file.WriteAt([]byte("hasty!!"), 0)
	must(err)
	must(file.Close())
	requireText(t, at("d/e/a"), "hasty!!")
	must(os.WriteFile(at("b"), []byte("x"), 0o600))
	must(os.Rename(at("d/e/a"), at("d/e/c")))

	loss, err := f.PowerLoss(nil)
	if err != nil || loss != (Loss{Files: 2, Pages: 2, Names: 2}) {
		t.Fatalf("%+v, %v", loss, err)
	}
	requireText(t, at("d/e/a"), "synced")
	if names, err := os.ReadDir(f.Dir); err != nil || len(names) != 1 {
		t.Errorf("%v, %v", names, err)
	}

	appendTo, err := os.OpenFile(at("d/e/a"), os.O_APPEND|os.O_WRONLY, 0)
	must(err)
	_, err = appendTo.WriteString(", more")
	must(err)
	must(appendTo.Close())
	requireText(t, at("d/e/a"), "synced, more")
	must(os.WriteFile(at("d/e/a"), []byte("short"), 0))
	requireText(t, at("d/e/a"), "short")
	must(os.RemoveAll(at("d")))
	if _, err := f.PowerLoss(rand.New(rand.NewPCG(1, 1))); err != nil {
		t.Fatal(err)
	}
}

// The faults come through the kernel as what they are.
func TestMountedFaults(t *testing.T) {
	f := mounted(t)
	file, err := os.Create(filepath.Join(f.Dir, "a"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	fails := f.SyncError("a", 1)
	if err := file.Sync(); !errors.Is(err, syscall.EIO) {
		t.Errorf("fsync: %v", err)
	}
	if err := file.Sync(); err != nil || fails.Hits() != 1 {
		t.Errorf("the next fsync: %v", err)
	}
	fills := f.Full(Everything)
	if _, err := file.WriteString("x"); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("a write on a full disk: %v", err)
	}
	var room syscall.Statfs_t
	if err := syscall.Statfs(f.Dir, &room); err != nil || room.Bavail != 0 {
		t.Errorf("a full disk has room: %d, %v", room.Bavail, err)
	}
	fills.Heal()
	if _, err := file.WriteString("x"); err != nil {
		t.Error(err)
	}
	slow := f.SyncDelay("a", time.Millisecond)
	if err := file.Sync(); err != nil || slow.Hits() != 1 {
		t.Errorf("a slow fsync: %v", err)
	}
}

const childEnv = "FAULTFS_TEST_CHILD"

// TestMain turns the test binary into one of the programs that tests start.
func TestMain(m *testing.M) {
	dir, what := os.Getenv(childEnv), ""
	if what, dir, _ = strings.Cut(dir, " "); what == "" {
		os.Exit(m.Run())
	}
	var err error
	switch what {
	case "mount":
		_, err = Mount(dir, Options{})
	case "fsync":
		var f *os.File
		if f, err = os.Create(dir); err == nil {
			fmt.Println("ready")
			err = f.Sync()
		}
	}
	fmt.Println("done", err)
	_, _ = io.Copy(io.Discard, os.Stdin) // until it is killed
}

// child starts the test binary as another program.
func child(t *testing.T, what, dir string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), childEnv+"="+what+" "+dir)
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { in.Close(); _ = cmd.Process.Kill(); _ = cmd.Wait() })
	line := make([]byte, 100)
	if n, err := out.Read(line); err != nil {
		t.Fatalf("%s: %q, %v", what, line[:n], err)
	}
	return cmd
}

// A process that is killed while it mounts leaves no mount behind.
func TestAKilledProcessLeavesNoMount(t *testing.T) {
	requireMounts(t)
	dir := filepath.Join(t.TempDir(), "mnt")
	cmd := child(t, "mount", dir)
	if !isMounted(t, dir) {
		t.Fatal("it has mounted nothing")
	}
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "the mount to go", func() bool { return !isMounted(t, dir) })
}

// A process whose fsync hangs can be killed, as none on a real disk can, and the
// disk lets go of it; what it waited for is not on disk.
func TestAHangingProcessCanBeKilled(t *testing.T) {
	f := mounted(t)
	hang := f.SyncHang("a", 0)
	cmd := child(t, "fsync", filepath.Join(f.Dir, "a"))
	testwait.Until(t, "fsync to hang", func() bool { return hang.Waiting() == 1 })
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_, _ = cmd.Process.Wait()
	testwait.Until(t, "nobody to wait", func() bool { return hang.Waiting() == 0 })
	if loss, err := f.PowerLoss(nil); err != nil || loss.Names != 1 {
		t.Errorf("%+v, %v", loss, err)
	}
}
