package proposal

import (
	"errors"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"coordd/internal/testing/short"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/storage"
)

// The largest entry is one command that just fits, behind as many others as are
// packed with it. The log must give it back.
func TestTheLargestEntryCanBeRead(t *testing.T) {
	short.Skip(t)
	p := testProposer()
	s := sec("origin", 1)
	for range entry.BatchCommands - 1 {
		s.Cmds = append(s.Cmds, make([]byte, entry.BatchBytes/entry.BatchCommands-5))
	}
	p.push(s)
	last := sec("origin", entry.BatchCommands)
	last.Cmds = [][]byte{make([]byte, entry.MaxCommandBytes)}
	p.push(last)
	renewals := sec("origin"+renewalSuffix, 1)
	renewals.Cmds = [][]byte{make([]byte, renewalBytes)}
	p.push(renewals)
	e := entry.Entry{Kind: entry.Batch, Now: 1, Sections: p.take()}
	data := e.Encode()
	if len(data) < entry.MaxCommandBytes+entry.BatchBytes/2 {
		t.Fatalf("the entry has %d bytes: the large command is not in it", len(data))
	}
	dir := t.TempDir()
	log := openTestLog(t, dir)
	if err := errors.Join(log.StoreLog(&raft.Log{Index: 1, Term: 1, Data: data}), log.Close()); err != nil {
		t.Fatal(err)
	}
	log = openTestLog(t, dir)
	if err := errors.Join(log.GetLog(1, &raft.Log{}), log.Close()); err != nil {
		t.Errorf("the entry cannot be read: %v", err)
	}
}

func openTestLog(t testing.TB, dir string) *storage.Log {
	log, _, err := storage.Open(dir, storage.Config{Kind: "wal", Logger: hclog.NewNullLogger(), Fatal: func(err error) { t.Error(err) }})
	if err != nil {
		t.Fatal(err)
	}
	return log
}
