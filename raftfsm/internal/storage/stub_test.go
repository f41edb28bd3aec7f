package storage

import (
	"bytes"
	"errors"
	"testing"

	"github.com/hashicorp/raft"
)

func TestLargeEntriesHaveStubs(t *testing.T) {
	store, logs := newMemLog(), logsFrom(1, 3, stubBytes)
	open := func() *Log { return newLog(store, t.TempDir(), testMark(t), func(err error) { t.Error(err) }) }
	stubOf := func(l *Log, index uint64) *raft.Log {
		t.Helper()
		stub, reads := new(raft.Log), store.gets
		if err := l.GetStub(index, stub); err != nil || stub.Data != nil || store.gets != reads || EntrySize(stub) != stubBytes+1 {
			t.Fatalf("entry %d: %d bytes after %d reads, %v", index, len(stub.Data), store.gets-reads, err)
		}
		return stub
	}
	written, reopened := open(), open()
	err := written.StoreLogs(logs)
	if err == nil {
		_, err = (&State{First: 1, Last: 3}).readEntries(reopened, 0, func(string, *raft.Log) error { return nil })
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range []*Log{written, reopened} {
		if e, err := Load(stubOf(l, 2), l.GetLog); err != nil || !bytes.Equal(e.Data, logs[1].Data) {
			t.Fatalf("the loaded entry differs: %v", err)
		}
	}

	compacted, replaced := stubOf(written, 1), stubOf(written, 3)
	if err := errors.Join(written.DeleteRange(1, 1), written.DeleteRange(3, 3), written.StoreLog(&raft.Log{Index: 3, Term: 2})); err != nil {
		t.Fatal(err)
	}
	for _, stub := range []*raft.Log{compacted, replaced} {
		if _, err := Load(stub, written.GetLog); !errors.Is(err, raft.ErrLogNotFound) {
			t.Errorf("loading the former entry %d: %v", stub.Index, err)
		}
	}
	var e raft.Log
	if err := written.GetStub(3, &e); err != nil || e.Term != 2 || written.GetStub(1, &e) == nil {
		t.Errorf("a deleted entry still has a stub: %+v, %v", e, err)
	}
}
