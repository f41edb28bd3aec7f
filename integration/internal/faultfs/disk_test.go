//go:build linux

package faultfs

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// bench is a disk without a mount, as a test works on it: names are below tree.
type bench struct {
	t *testing.T
	*disk
}

func newBench(t *testing.T, strict bool) bench {
	t.Helper()
	d, err := openDisk(t.TempDir(), strict)
	if err != nil {
		t.Fatal(err)
	}
	return bench{t, d}
}

func (b bench) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// on works on an open file, which it makes when it is not there.
func (b bench) on(name string, work func(f *file, path string) error) error {
	b.t.Helper()
	path := tree + "/" + name
	f, err := b.open(path)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = b.create(path, 0o600)
	}
	if err != nil {
		return err
	}
	return errors.Join(work(f, path), b.close(f))
}

func (b bench) put(name string, off int64, text string) {
	b.t.Helper()
	b.must(b.on(name, func(f *file, path string) error {
		_, err := b.write(f, path, []byte(text), off)
		return err
	}))
}

func (b bench) fsync(name string) error { return b.on(name, b.sync) }

func (b bench) cut(name string, size int64) {
	b.t.Helper()
	b.must(b.on(name, func(f *file, _ string) error { return b.truncate(f, size) }))
}

func (b bench) saved(name, text string) {
	b.t.Helper()
	b.put(name, 0, text)
	b.must(b.fsync(name))
	b.must(b.syncFolder(filepath.Dir(tree + "/" + name)))
}

func (b bench) dir(name string)         { b.t.Helper(); b.must(b.mkdir(tree+"/"+name, 0o700)) }
func (b bench) syncDir(name string)     { b.t.Helper(); b.must(b.syncFolder(filepath.Join(tree, name))) }
func (b bench) mv(from, to string)      { b.t.Helper(); b.must(b.rename(tree+"/"+from, tree+"/"+to)) }
func (b bench) rm(name string)          { b.t.Helper(); b.must(b.remove(tree+"/"+name, false)) }
func (b bench) rmdir(name string)       { b.t.Helper(); b.must(b.remove(tree+"/"+name, true)) }
func (b bench) power(r *rand.Rand) Loss { b.t.Helper(); l, err := b.lose(r); b.must(err); return l }

// holds is all that can be seen: "name=text" of files, long ones by their size;
// "name/" of folders.
func (b bench) holds() []string {
	b.t.Helper()
	var all []string
	root := filepath.Join(b.root, tree)
	b.must(filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		name := strings.TrimPrefix(strings.TrimPrefix(path, root), "/")
		switch {
		case err != nil || name == "":
			return err
		case e.IsDir():
			all = append(all, name+"/")
			return nil
		}
		text, err := os.ReadFile(path)
		if len(text) > 40 {
			text = fmt.Appendf(nil, "%d bytes, %x", len(text), text[:8])
		}
		all = append(all, name+"="+string(text))
		return err
	}))
	return all
}

// What is there after all that was not synced is gone.
func TestWhatSurvives(t *testing.T) {
	for _, c := range []struct {
		what   string
		strict bool
		does   func(b bench)
		holds  []string
	}{
		{"nothing", false, func(bench) {}, nil},
		{"a file that was synced", false, func(b bench) { b.put("a", 0, "x"); b.must(b.fsync("a")) }, []string{"a=x"}},
		{"its name was not", true, func(b bench) { b.put("a", 0, "x"); b.must(b.fsync("a")) }, nil},
		{"a name alone", false, func(b bench) { b.put("a", 0, "x"); b.syncDir("") }, []string{"a="}},
		{"both", true, func(b bench) { b.saved("a", "x") }, []string{"a=x"}},
		{"nothing was synced", false, func(b bench) { b.put("a", 0, "x") }, nil},
		{"overwritten", false, func(b bench) { b.saved("a", "xyz"); b.put("a", 1, "!") }, []string{"a=xyz"}},
		{"overwritten twice", false, func(b bench) { b.saved("a", "xyz"); b.put("a", 1, "!"); b.put("a", 0, "?") }, []string{"a=xyz"}},
		{"overwritten, synced, overwritten", false, func(b bench) {
			b.saved("a", "xyz")
			b.put("a", 1, "!")
			b.must(b.fsync("a"))
			b.put("a", 1, "?")
		}, []string{"a=x!z"}},
		{"longer", false, func(b bench) { b.saved("a", "xyz"); b.put("a", 3, "!!!") }, []string{"a=xyz"}},
		{"cut", false, func(b bench) { b.saved("a", "xyz"); b.cut("a", 1) }, []string{"a=xyz"}},
		{"cut and synced", false, func(b bench) { b.saved("a", "xyz"); b.cut("a", 1); b.must(b.fsync("a")) }, []string{"a=x"}},
		{"cut and grown", false, func(b bench) { b.saved("a", "xyz"); b.cut("a", 0); b.put("a", 0, "other") }, []string{"a=xyz"}},
		{"moved", false, func(b bench) { b.saved("a", "x"); b.mv("a", "b") }, []string{"a=x"}},
		{"moved and synced", false, func(b bench) { b.saved("a", "x"); b.mv("a", "b"); b.syncDir("") }, []string{"b=x"}},
		{"replaced", false, func(b bench) {
			b.saved("a", "old")
			b.put("a.tmp", 0, "new")
			b.must(b.fsync("a.tmp"))
			b.mv("a.tmp", "a")
		}, []string{"a=old", "a.tmp=new"}},
		{"replaced without a sync of the new one", false, func(b bench) {
			b.saved("a", "old")
			b.put("a.tmp", 0, "new")
			b.mv("a.tmp", "a")
			b.syncDir("")
		}, []string{"a="}},
		{"replaced again and again", false, func(b bench) {
			b.saved("a", "0")
			for i := range 3 {
				b.put("t", 0, fmt.Sprint(i+1))
				b.must(b.fsync("t"))
				b.mv("t", "a")
			}
		}, []string{"a=2", "t=3"}}, // the name of each new t brings along what had happened to it before
		{"removed", false, func(b bench) { b.saved("a", "x"); b.rm("a") }, []string{"a=x"}},
		{"removed and synced", false, func(b bench) { b.saved("a", "x"); b.rm("a"); b.syncDir("") }, nil},
		{"removed and made anew", false, func(b bench) { b.saved("a", "x"); b.rm("a"); b.put("a", 0, "y") }, []string{"a=x"}},
		{"removed, made anew and synced", false, func(b bench) { b.saved("a", "x"); b.rm("a"); b.put("a", 0, "y"); b.must(b.fsync("a")) }, []string{"a=y"}},
		{"a folder with a synced file", false, func(b bench) { b.dir("d"); b.put("d/a", 0, "x"); b.must(b.fsync("d/a")) }, []string{"d/", "d/a=x"}},
		{"its names were not", true, func(b bench) { b.dir("d"); b.put("d/a", 0, "x"); b.must(b.fsync("d/a")); b.syncDir("d") }, nil},
		{"a folder that was moved", false, func(b bench) {
			b.dir("d")
			b.put("d/a", 0, "x")
			b.must(b.fsync("d/a"))
			b.put("d/b", 0, "y")
			b.mv("d", "e")
			b.put("e/c", 0, "z")
		}, []string{"d/", "d/a=x"}},
		{"a folder that was moved and synced", false, func(b bench) {
			b.dir("d")
			b.put("d/a", 0, "x")
			b.must(b.fsync("d/a"))
			b.put("d/b", 0, "y")
			b.mv("d", "e")
			b.syncDir("")
		}, []string{"e/", "e/a=x"}},
		{"a folder that was removed with all in it", false, func(b bench) {
			b.dir("d")
			b.saved("d/a", "x")
			b.syncDir("")
			b.rm("d/a")
			b.rmdir("d")
		}, []string{"d/", "d/a=x"}},
		{"a folder that was removed and synced", false, func(b bench) {
			b.dir("d")
			b.saved("d/a", "x")
			b.syncDir("")
			b.rm("d/a")
			b.rmdir("d")
			b.syncDir("")
		}, nil},
		{"moved to another folder", false, func(b bench) {
			b.dir("d")
			b.syncDir("")
			b.put("a", 0, "x")
			b.must(b.fsync("a"))
			b.mv("a", "d/a")
			b.syncDir("d")
		}, []string{"d/", "d/a=x"}},
		{"a name that went from one to the next", false, func(b bench) {
			b.saved("a", "1")
			b.mv("a", "b")
			b.put("a", 0, "2")
			b.mv("a", "c")
			b.mv("b", "a")
		}, []string{"a=1"}},
	} {
		t.Run(c.what, func(t *testing.T) {
			b := newBench(t, c.strict)
			c.does(b)
			before := b.holds()
			b.power(nil)
			if got := b.holds(); !slices.Equal(got, c.holds) {
				t.Errorf("it held %q, and now %q; wanted %q", before, got, c.holds)
			}
			if left, _ := os.ReadDir(filepath.Join(b.root, gone)); len(left) > 0 || len(b.files) > 0 || len(b.journal) > 0 {
				t.Errorf("left behind: %v, %d files, %d changes", left, len(b.files), len(b.journal))
			}
		})
	}
}

// Whatever is done to files and names, without a sync it is as if it had not been.
func TestNothingSyncedNothingDone(t *testing.T) {
	for seed := range uint64(300) {
		b := newBench(t, seed%2 == 0)
		r := rand.New(rand.NewPCG(seed, 1))
		b.dir("d")
		b.dir("d/e")
		for i, name := range []string{"a", "b", "d/a", "d/e/b"} {
			b.saved(name, strings.Repeat(fmt.Sprint(i), 9000*i))
		}
		b.syncDir("d")
		b.syncDir("")
		want := b.holds()
		for range 40 {
			b.anything(r)
		}
		had := b.holds()
		b.power(nil)
		if got := b.holds(); !slices.Equal(got, want) {
			t.Fatalf("seed %d: %q became %q, and after the loss %q", seed, want, had, got)
		}
	}
}

// anything does something that changes what is there, or is refused.
func (b bench) anything(r *rand.Rand) {
	b.t.Helper()
	name := func() string {
		return tree + "/" + []string{"a", "b", "c", "d/a", "d/b", "d/e/a", "d/e/b", "f/a", "f/e/b"}[r.IntN(9)]
	}
	folder := func() string { return tree + "/" + []string{"d", "d/e", "f", "f/e"}[r.IntN(4)] }
	switch r.IntN(7) {
	case 0:
		_ = b.mkdir(folder(), 0o700)
	case 1:
		_ = b.remove(folder(), true)
	case 2:
		_ = b.rename(folder(), folder())
	case 3:
		_ = b.remove(name(), false)
	case 4:
		_ = b.rename(name(), name())
	case 5:
		_ = b.on(strings.TrimPrefix(name(), tree+"/"), func(f *file, _ string) error { return b.truncate(f, r.Int64N(20000)) })
	default:
		_ = b.on(strings.TrimPrefix(name(), tree+"/"), func(f *file, path string) error {
			_, err := b.write(f, path, []byte(strings.Repeat("w", r.IntN(9000))), r.Int64N(20000))
			return err
		})
	}
}

// With a seed some pages survive and some do not, each as a whole, and the same
// ones with the same seed.
func TestTornPages(t *testing.T) {
	const pages = 64
	tear := func(seed uint64) string {
		b := newBench(t, false)
		b.saved("a", strings.Repeat("o", pages*pageSize))
		b.put("a", 0, strings.Repeat("n", pages*pageSize))
		l := b.power(rand.New(rand.NewPCG(seed, 0)))
		text, err := os.ReadFile(b.at(tree + "/a"))
		b.must(err)
		if l.Files != 1 || l.Pages == 0 || l.Torn == 0 || l.Pages+l.Torn != pages || len(text) != pages*pageSize {
			t.Fatalf("%+v, %d bytes", l, len(text))
		}
		var sum strings.Builder
		for page := range slices.Chunk(text, pageSize) {
			if strings.Trim(string(page), string(page[:1])) != "" {
				t.Fatal("a page is neither old nor new")
			}
			sum.WriteByte(page[0])
		}
		if strings.Count(sum.String(), "n") != l.Torn {
			t.Fatalf("%s, but %+v", sum.String(), l)
		}
		return sum.String()
	}
	if first, again := tear(1), tear(1); first != again || first == tear(2) {
		t.Error("the seed does not decide")
	}
}

// A failed fsync drops what it should have written, and the next one says that
// all is well.
func TestAFailedSyncIsNotMadeGoodByTheNext(t *testing.T) {
	b := newBench(t, false)
	b.saved("a", strings.Repeat("o", 3*pageSize))
	b.put("a", 0, "lost")
	b.put("a", pageSize, "lost")
	f := b.faults.add(&Fault{kind: syncError, pattern: "a", most: 1})
	if err := b.fsync("a"); !errors.Is(err, syscall.EIO) {
		t.Fatalf("fsync: %v", err)
	}
	b.put("a", pageSize+1, "again")
	b.put("a", 2*pageSize, "fine")
	b.must(b.fsync("a"))
	if f.Hits() != 1 {
		t.Errorf("it struck %d times", f.Hits())
	}
	b.power(nil)
	text, err := os.ReadFile(b.at(tree + "/a"))
	b.must(err)
	got := string(text[:8]) + " " + string(text[pageSize:pageSize+8]) + " " + string(text[2*pageSize:2*pageSize+8])
	if want := "oooooooo lagainoo fineoooo"; got != want {
		t.Errorf("%q, wanted %q", got, want)
	}
}

// A full disk takes what has its room, and nothing that needs more.
func TestFull(t *testing.T) {
	b := newBench(t, false)
	b.put("log", 0, "xyz")
	b.must(b.on("log", func(f *file, path string) error { return b.allocate(f, path, 0, 100, 0) }))
	f := b.faults.add(&Fault{kind: full, pattern: "log"})
	b.put("log", 90, "0123456789")
	b.put("other", 0, "x")
	for what, err := range map[string]error{
		"behind the end": b.on("log", func(f *file, path string) error { _, err := b.write(f, path, []byte("x"), 100); return err }),
		"a new file":     func() error { _, err := b.create(tree+"/d/log", 0o600); return err }(),
		"a new folder":   b.mkdir(tree+"/d/log", 0o700),
		"more room":      b.on("log", func(f *file, path string) error { return b.allocate(f, path, 100, 100, 0) }),
	} {
		if !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("%s: %v", what, err)
		}
	}
	if f.Hits() != 4 {
		t.Errorf("it struck %d times", f.Hits())
	}
	f.Heal()
	b.put("log", 100, "x")
	b.faults.add(&Fault{kind: full, pattern: "log", thin: true})
	err := b.on("log", func(f *file, path string) error { _, err := b.write(f, path, []byte("x"), 0); return err })
	if !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("overwriting on a thin disk: %v", err)
	}
}

// What hangs goes on when it is healed.
func TestHang(t *testing.T) {
	var s faults
	f := s.add(&Fault{kind: syncHang, pattern: "*.wal"})
	done := make(chan syscall.Errno)
	go func() { done <- s.wait(t.Context(), uint32(os.Getpid()), "tree/log/1.wal") }()
	for end := time.Now().Add(10 * time.Second); f.Waiting() == 0; {
		if time.Now().After(end) {
			t.Fatal("it does not hang")
		}
		time.Sleep(time.Millisecond)
	}
	f.Heal()
	f.Heal()
	if no := <-done; no != 0 || f.Hits() != 1 || f.Waiting() != 0 {
		t.Errorf("%v, %d hits, %d waiting", no, f.Hits(), f.Waiting())
	}
	if no := s.wait(t.Context(), 0, "tree/log/1.wal"); no != 0 {
		t.Error(no)
	}
}

func TestPatterns(t *testing.T) {
	for _, c := range []struct {
		pattern, name string
		is            bool
	}{
		{Everything, "tree/x", true},
		{Logs, "tree/group-1/log/1.wal", true},
		{Logs, "tree/group-1/log", true},
		{Logs, "tree/group-1/logs/1.wal", false},
		{Snapshots, "tree/group-1/snapshots/1-2-3.tmp/state.bin", true},
		{Snapshots, "tree/group-1/log/1.wal", false},
		{"*.wal", "tree/group-1/log/1.wal", true},
		{"*.wal", "tree/group-1/log/wal-meta.db", false},
		{"group-1/log/*", "tree/group-1/log/1.wal", true},
		{"group-1/log/*", "tree/group-0/log/1.wal", false},
		{"a/b/c/d", "c/d", false},
	} {
		if got := matches(c.pattern, c.name); got != c.is {
			t.Errorf("%q means %s: %v", c.pattern, c.name, got)
		}
	}
}
