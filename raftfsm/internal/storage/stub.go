package storage

import (
	"encoding/binary"
	"maps"
	"sync"

	"github.com/hashicorp/raft"
)

// Raft reads entries by count: 16 for a request, and up to 2,048 ahead of the state machine. It
// also reads whole entries to compare their terms. So it gets large commands as stubs, which have
// no data, and the transport and the state machine load them as needed.

// stubBytes is the size above which an entry has a stub.
const stubBytes = oldTailBytes

// stubs indexes the durable large commands of a log.
type stubs struct {
	mu      sync.RWMutex // guards byIndex
	byIndex map[uint64]stub
}

type stub struct {
	term uint64
	size int
}

func (s *stubs) add(e *raft.Log) {
	if len(e.Data) <= stubBytes || e.Type != raft.LogCommand {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byIndex == nil {
		s.byIndex = map[uint64]stub{}
	}
	s.byIndex[e.Index] = stub{e.Term, len(e.Data)}
}

func (s *stubs) deleteRange(from, to uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.byIndex, func(index uint64, _ stub) bool { return from <= index && index <= to })
}

// GetStub is GetLog, but may return a stub. A stub's Extensions, which no entry uses, hold its size.
func (l *Log) GetStub(index uint64, log *raft.Log) error {
	l.stubs.mu.RLock()
	s, large := l.stubs.byIndex[index]
	l.stubs.mu.RUnlock()
	if !large || index == l.placeholder.Load() {
		return l.GetLog(index, log)
	}
	*log = raft.Log{Index: index, Term: s.term, Type: raft.LogCommand, Extensions: binary.BigEndian.AppendUint64(nil, uint64(s.size))}
	return nil
}

func isStub(e *raft.Log) bool { return len(e.Data) == 0 && len(e.Extensions) == 8 }

// EntrySize returns the bytes of an entry's data, also for a stub.
func EntrySize(e *raft.Log) int {
	if isStub(e) {
		return int(binary.BigEndian.Uint64(e.Extensions))
	}
	return len(e.Data)
}

// Load returns e or, for a stub, its entry as read by get. The error is raft.ErrLogNotFound if
// that entry has been compacted or replaced.
func Load(e *raft.Log, get func(uint64, *raft.Log) error) (*raft.Log, error) {
	if !isStub(e) {
		return e, nil
	}
	whole := new(raft.Log)
	if err := get(e.Index, whole); err != nil {
		return nil, err
	}
	if whole.Term != e.Term {
		return nil, raft.ErrLogNotFound
	}
	return whole, nil
}
