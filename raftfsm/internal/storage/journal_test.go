package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

// journalFixture is a data directory with a journal.
type journalFixture struct {
	*Journal
	t    *testing.T
	dir  Dir
	cfg  Config
	logs map[uint32]*Log
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// forEachJournal runs test on each log store, with groups 1 and 2 holding entry 1.
func forEachJournal(t *testing.T, test func(t *testing.T, f *journalFixture)) {
	segmentSize := wal.DefaultSegmentSize // a global, so the test must not be parallel
	wal.DefaultSegmentSize = 16 << 10
	t.Cleanup(func() { wal.DefaultSegmentSize = segmentSize })
	for _, kind := range []string{"wal", "bolt"} {
		t.Run(kind, func(t *testing.T) {
			f, err := openFixture(t, t.TempDir(), Config{Kind: kind}, 1, 2)
			must(t, err, f.Enable(func() error { return nil }))
			f.store(1, 1, 1, 1)
			f.store(2, 1, 1, 1)
			test(t, f)
		})
	}
}

func openFixture(t *testing.T, dir string, c Config, groups ...uint32) (f *journalFixture, err error) {
	c.Logger, c.Fatal = hclog.NewNullLogger(), func(err error) { t.Log("fatal:", err) }
	f = &journalFixture{t: t, dir: Dir{Path: dir}, cfg: c, logs: map[uint32]*Log{}}
	f.Journal, err = OpenJournal(dir, c)
	t.Cleanup(func() {
		for _, l := range f.logs {
			_ = l.Close() // some tests break the disk
		}
		_ = f.Close()
	})
	if err != nil {
		return f, err
	}
	for _, id := range groups {
		f.open(id, c.MustExist)
	}
	return f, f.DropUnclaimed()
}

func (f *journalFixture) open(group uint32, mustExist bool) {
	f.t.Helper()
	c := f.cfg
	c.Journal, c.Group, c.MustExist = f.Journal, group, mustExist
	l, _, err := Open(f.dir.GroupPath(group), c)
	must(f.t, err)
	f.logs[group] = l
}

func (f *journalFixture) store(group uint32, first, n, term uint64) {
	f.t.Helper()
	logs := logsFrom(first, n, 1)
	for _, l := range logs {
		l.Term = term
	}
	must(f.t, f.logs[group].StoreLogs(logs))
}

// copyDir returns what kill -9 would leave.
func (f *journalFixture) copyDir() string {
	dir := f.t.TempDir()
	must(f.t, os.CopyFS(dir, os.DirFS(f.dir.Path)))
	return dir
}

func (f *journalFixture) crash(groups ...uint32) *journalFixture {
	f.t.Helper()
	next, err := openFixture(f.t, f.copyDir(), Config{Kind: f.cfg.Kind, MustExist: true}, groups...)
	must(f.t, err)
	return next
}

// requireTerms checks a group's whole log, and how much of it is in the group's own files.
func (f *journalFixture) requireTerms(group uint32, own uint64, want ...uint64) {
	f.t.Helper()
	l := f.logs[group]
	last, err := l.LastIndex()
	ownLast, ownErr := l.Backend.(*journaledLog).own.LastIndex()
	must(f.t, err, ownErr)
	var got []uint64
	for i := range last {
		var e raft.Log
		must(f.t, l.ReadFromDisk(i+1, &e))
		got = append(got, e.Term)
	}
	if !slices.Equal(got, want) || ownLast != own {
		f.t.Errorf("group %d has terms %v, %d in its own log; want %v and %d", group, got, ownLast, want, own)
	}
}

func TestGroupsShareASync(t *testing.T) {
	forEachJournal(t, func(t *testing.T, f *journalFixture) {
		disk := &gatedLog{Backend: f.log.Backend, outcome: make(chan error)}
		close(disk.outcome)
		f.log.Backend = disk
		f.writing.Lock() // a sync in progress
		var stores sync.WaitGroup
		for group := range f.logs {
			stores.Go(func() { f.store(group, 2, 2, 1) })
		}
		for joined := false; !joined; time.Sleep(time.Millisecond) {
			f.mu.Lock()
			joined = f.next != nil && len(f.next.records) == 4
			f.mu.Unlock()
		}
		f.writing.Unlock()
		stores.Wait()
		if !slices.Equal(disk.writes, []int{4}) {
			t.Errorf("writes of %v records, want one of 4", disk.writes)
		}
		f = f.crash(1, 2)
		f.requireTerms(1, 1, 1, 1, 1)
		f.requireTerms(2, 1, 1, 1, 1)
	})
}

func TestCheckpointTrimsTheJournal(t *testing.T) {
	forEachJournal(t, func(t *testing.T, f *journalFixture) {
		f.store(1, 2, 2, 1)
		f.store(2, 2, 1, 2)
		must(t, f.Checkpoint())
		if first, err := f.log.FirstIndex(); err != nil || first != f.last || f.buffered.Load() != 0 {
			t.Errorf("records %d to %d and %d buffered bytes remain, %v", first, f.last, f.buffered.Load(), err)
		}
		f.store(1, 4, 1, 3)
		f = f.crash(1, 2)
		f.requireTerms(1, 3, 1, 1, 1, 3)
		f.requireTerms(2, 2, 1, 2)
	})
}

func TestTruncatedEntriesAreNotRecovered(t *testing.T) {
	forEachJournal(t, func(t *testing.T, f *journalFixture) {
		f.store(1, 2, 3, 1)
		must(t, f.logs[1].DeleteRange(3, 4))
		f.crash(1).requireTerms(1, 2, 1, 1)
		f.store(1, 3, 1, 2)
		f.crash(1).requireTerms(1, 2, 1, 1, 2)
	})
}

func TestANewReplicaInheritsNoRecords(t *testing.T) {
	recreate := func(f *journalFixture) {
		must(f.t, f.dir.RemoveGroup(1))
		f.open(1, false)
		f.store(1, 1, 1, 5)
		f.crash(1).requireTerms(1, 1, 5)
	}
	forEachJournal(t, func(t *testing.T, f *journalFixture) {
		f.store(1, 2, 2, 1)
		recreate(f.crash(2)) // no longer hosted at the restart
		must(t, f.logs[1].Close())
		recreate(f)
	})
}

func TestLargeAppendsAndFullBuffersBypassTheJournal(t *testing.T) {
	forEachJournal(t, func(t *testing.T, f *journalFixture) {
		f.store(1, 2, 1, 1)
		must(t, f.logs[1].StoreLogs(logsFrom(3, 1, maxRecordBytes)))
		f.store(1, 4, 1, 1)
		f.buffered.Add(maxBufferBytes)
		f.store(2, 2, 1, 1)
		f = f.crash(1, 2)
		f.requireTerms(1, 3, 1, 1, 1, 1)
		f.requireTerms(2, 2, 1, 1)
	})
}

func TestAFailedCheckpointKeepsTheRecords(t *testing.T) {
	forEachJournal(t, func(t *testing.T, f *journalFixture) {
		f.store(1, 2, 3, 1)
		l := f.logs[1].Backend.(*journaledLog)
		disk := &gatedLog{Backend: l.own, outcome: make(chan error, 1)}
		disk.outcome <- errors.New("input/output error")
		l.own = disk
		if f.Checkpoint() == nil || l.Close() == nil || f.Checkpoint() == nil {
			t.Error("the failure was forgotten")
		}
		f.crash(1).requireTerms(1, 1, 1, 1, 1, 1)
	})
}

func TestDamageToTheJournalIsReported(t *testing.T) {
	forEachJournal(t, func(t *testing.T, f *journalFixture) {
		for i := range uint64(3) {
			must(t, f.logs[1].StoreLogs([]*raft.Log{{Index: i + 2, Term: 1, Data: fmt.Append(nil, "value-", i)}}))
		}
		for name, damage := range map[string]func(file string) error{
			"missing": os.Remove,
			"flipped": func(file string) error {
				b, err := os.ReadFile(file)
				return errors.Join(err, os.WriteFile(file, []byte(strings.ReplaceAll(string(b), "value-0", "value-9")), 0o600))
			},
		} {
			dir := f.copyDir()
			files, _ := filepath.Glob(filepath.Join(dir, JournalDir, "log", "*"))
			must(t, damage(files[0]))
			var damaged *DamageError
			if _, err := openFixture(t, dir, Config{Kind: f.cfg.Kind, MustExist: true}); !errors.As(err, &damaged) {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

func TestAGapBeforeTheRecordsRaisesTheWatermark(t *testing.T) {
	forEachJournal(t, func(t *testing.T, f *journalFixture) {
		old := f.copyDir()
		f.store(1, 2, 2, 1)
		must(t, f.Checkpoint())
		f.store(1, 4, 1, 1)
		must(t, os.RemoveAll(filepath.Join(old, JournalDir)), os.CopyFS(filepath.Join(old, JournalDir), os.DirFS(f.Journal.dir)))
		mixed, err := openFixture(t, old, Config{Kind: f.cfg.Kind, MustExist: true}, 1)
		must(t, err)
		mixed.requireTerms(1, 1, 1)
		if got := mixed.logs[1].Watermark(); got != 4 {
			t.Errorf("the watermark is %d, want 4", got)
		}
	})
}
