package storage

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"
)

// memLog is a log store whose next write can be made to fail.
type memLog struct {
	*raft.InmemStore
	fail error
	gets int
}

func newMemLog() *memLog { return &memLog{InmemStore: raft.NewInmemStore()} }

func (m *memLog) StoreLogs(logs []*raft.Log) error {
	if m.fail != nil {
		return m.fail
	}
	return m.InmemStore.StoreLogs(logs)
}

func (m *memLog) GetLog(i uint64, l *raft.Log) error {
	m.gets++
	return m.InmemStore.GetLog(i, l)
}

func (m *memLog) DeleteRange(from, to uint64) error {
	if m.fail != nil {
		return m.fail
	}
	return m.InmemStore.DeleteRange(from, to)
}

func (m *memLog) Close() error { return nil }

func testMark(t *testing.T) *watermark {
	t.Helper()
	w, err := openWatermark(t.TempDir(), false)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = w.close() })
	return w
}

func logsFrom(first, n uint64, size int) (out []*raft.Log) {
	for i := first; i < first+n; i++ {
		out = append(out, &raft.Log{Index: i, Term: 1, Data: append(make([]byte, size), fmt.Sprint(i)...)})
	}
	return out
}

func TestFailedLogWriteIsFatal(t *testing.T) {
	store := newMemLog()
	store.fail = errors.New("input/output error")
	var reason error
	l := newLog(store, t.TempDir(), testMark(t), func(err error) { reason = err })
	if l.StoreLogs(logsFrom(1, 1, 1)) == nil {
		t.Error("a failed write was reported as done")
	}
	if reason == nil || !strings.Contains(reason.Error(), "input/output error") {
		t.Errorf("fatal got %v", reason)
	}
}

// Only compaction on a full disk may fail without a fatal error.
func TestFailedTruncationIsFatal(t *testing.T) {
	for _, c := range []struct {
		fail     error
		from, to uint64
		ends     string
	}{
		{unix.ENOSPC, 1, 3, ""},
		{unix.ENOSPC, 7, 9, "the disk is full"},
		{unix.ENOSPC, 1, 9, "the disk is full"},
		{unix.EIO, 1, 3, "input/output error"},
	} {
		store := newMemLog()
		var reason error
		l := newLog(store, t.TempDir(), testMark(t), func(err error) { reason = err })
		if err := l.StoreLogs(logsFrom(1, 9, 1)); err != nil {
			t.Fatal(err)
		}
		store.fail = c.fail
		if l.DeleteRange(c.from, c.to) == nil {
			t.Errorf("%+v: reported as done", c)
		}
		if (reason != nil) != (c.ends != "") || reason != nil && !strings.Contains(reason.Error(), c.ends) {
			t.Errorf("%+v: fatal got %v", c, reason)
		}
	}
}

func TestTheTailServesNewEntriesAndForgetsRemovedOnes(t *testing.T) {
	synctest.Test(t, testTail) // cached entries age with the clock
}

func testTail(t *testing.T) {
	store := newMemLog()
	l := newLog(store, t.TempDir(), testMark(t), func(err error) { t.Error(err) })
	for first := uint64(1); first <= 40; first += 10 {
		if err := l.StoreLogs(logsFrom(first, 10, tailBytes/32)); err != nil {
			t.Fatal(err)
		}
	}
	var got raft.Log
	for i := uint64(1); i <= 40; i++ {
		if err := l.GetLog(i, &got); err != nil || got.Index != i || !strings.HasSuffix(string(got.Data), fmt.Sprint(i)) {
			t.Fatalf("entry %d: %v, index %d", i, err, got.Index)
		}
	}
	if store.gets == 0 || store.gets == 40 {
		t.Errorf("%d of 40 entries came from the store: the tail must hold the newest, within its bound", store.gets)
	}
	if err := l.DeleteRange(31, 40); err != nil {
		t.Fatal(err)
	}
	if err := l.GetLog(40, &got); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("a removed entry is still served: %v", err)
	}
}

func TestALogIsNotOpenedAsAnotherKind(t *testing.T) {
	for _, kinds := range [][2]string{{"wal", "bolt"}, {"bolt", "wal"}} {
		dir := t.TempDir()
		l, err := openLog(dir, Config{Kind: kinds[0], Logger: hclog.NewNullLogger()})
		if err != nil {
			t.Fatal(err)
		}
		if err := l.StoreLogs(logsFrom(1, 3, 10)); err != nil {
			t.Fatal(err)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := openLog(dir, Config{Kind: kinds[1], Logger: hclog.NewNullLogger()}); err == nil || !strings.Contains(err.Error(), "--raft-log "+kinds[0]) {
			t.Errorf("a log of %s opened as %s: %v", kinds[0], kinds[1], err)
		}
		l, err = openLog(dir, Config{Kind: kinds[0], Logger: hclog.NewNullLogger()})
		if err != nil {
			t.Fatal(err)
		}
		var got raft.Log
		if err := l.GetLog(3, &got); err != nil || got.Index != 3 {
			t.Errorf("%s: entry 3 after reopening: %v", kinds[0], err)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestALogOpensAfterItsTailWasCut: raft-wal before v0.4.1 left a segment that
// could not be opened again (its issue 31).
func TestALogOpensAfterItsTailWasCut(t *testing.T) {
	for _, kind := range []string{"wal", "bolt"} {
		dir := t.TempDir()
		for round := range uint64(3) {
			l, err := openLog(dir, Config{Kind: kind, Logger: hclog.NewNullLogger()})
			if err != nil {
				t.Fatalf("%s, round %d: %v", kind, round, err)
			}
			if err := errors.Join(
				l.StoreLogs(logsFrom(1+2*round, 4, 10)),
				l.DeleteRange(3+2*round, 4+2*round),
			); err != nil {
				t.Fatalf("%s, round %d: %v", kind, round, err)
			}
			var got raft.Log
			for i := uint64(1); i <= 2+2*round; i++ {
				if err := l.GetLog(i, &got); err != nil || got.Index != i {
					t.Fatalf("%s, round %d, entry %d: %v", kind, round, i, err)
				}
			}
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// A disk that writes an entry of 64 MB for some seconds does not hang.
func TestALargeWriteIsNoHang(t *testing.T) {
	l := newLog(newMemLog(), t.TempDir(), testMark(t), func(err error) { t.Error(err) })
	var small, large bool
	l.Backend = &slowLog{l.Backend, func(bytes int) {
		if bytes < 1<<20 {
			small = l.Stalled(time.Millisecond)
		} else {
			large = l.Stalled(time.Millisecond)
		}
	}}
	for first, size := range []int{100, 64 << 20} {
		if err := l.StoreLogs(logsFrom(uint64(first+1), 1, size)); err != nil {
			t.Fatal(err)
		}
	}
	if !small || large {
		t.Errorf("after 20 ms a small write hangs: %v, a large one: %v", small, large)
	}
}

// slowLog takes 20 ms for a write, and says then how large it is.
type slowLog struct {
	Backend
	writing func(bytes int)
}

func (l *slowLog) StoreLogs(logs []*raft.Log) error {
	time.Sleep(20 * time.Millisecond)
	l.writing(len(logs[0].Data))
	return l.Backend.StoreLogs(logs)
}
