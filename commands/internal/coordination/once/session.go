package once

import (
	"encoding/binary"
	"sort"

	"coordd/commands/core"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/internal/varint"
	"coordd/store"
)

// The keys of store.Once, beside its alarm. They are part of the snapshot format.
//
//	{s}<user><session> list of records by seq, then the session's header
//	idle               sorted set of sessions by a time at which they were in use
//	totals             the limits, and the bytes of all sessions
//	users              sorted set of ACL users by the bytes of their sessions; from feature version 4
//
// A record is seq and digest in 8 bytes each, then the reply in Wire form.
const (
	sessionPrefix = "{s}" // a hash tag, so that a lookup needs no CRC of the whole key
	idleKey       = "idle"
	totalsKey     = "totals"
	usersKey      = "users"

	seqBytes   = 8
	recordHead = 16
)

// Memory is counted in steps, so that most writes leave the totals alone.
const (
	chargeStep     = 256
	sessionBytes   = 512 // beside its key and records
	recordOverhead = 16
)

// session is one client's state in a group.
type session struct {
	list *store.List // nil if the session is unknown

	// The header.
	acked, highest uint64 // highest is the largest seq that was recorded
	used           int64  // on the lease clock
	bytes          int64  // of the records
	byUser         bool   // it counts in usersKey; an optional last byte
}

func load(db *store.Tx, key string) session {
	list, _ := db.List(key)
	return sessionIn(list)
}

func sessionIn(list *store.List) (s session) {
	if list.Len() == 0 {
		return s
	}
	var used, bytes uint64
	s.list = list
	header := list.At(s.records())
	for _, field := range [...]*uint64{&s.acked, &s.highest, &used, &bytes} {
		*field, header = handler.MustCutUvarint(header)
	}
	s.used, s.bytes, s.byUser = int64(used), int64(bytes), header != ""
	return s
}

func (s *session) exists() bool { return s.list != nil }
func (s *session) records() int { return max(0, s.list.Len()-1) }

func seqOf(record string) uint64 { return binary.BigEndian.Uint64([]byte(record[:seqBytes])) }
func sizeOf(record string) int64 { return int64(len(record) + recordOverhead) }

// search returns the position of the first record that is not below seq.
func (s *session) search(seq uint64) int {
	if seq > s.highest {
		return s.records()
	}
	return sort.Search(s.records(), func(i int) bool { return seqOf(s.list.At(i)) >= seq })
}

func (s *session) find(seq uint64) (record string, found bool) {
	if at := s.search(seq); at < s.records() {
		record = s.list.At(at)
		return record, seqOf(record) == seq
	}
	return "", false
}

// bytesAfter returns the size of the records above a seq.
func (s *session) bytesAfter(acked uint64) int64 {
	bytes := s.bytes
	for i := range s.search(acked + 1) {
		bytes -= sizeOf(s.list.At(i))
	}
	return bytes
}

// charge is what a session counts against Limits.MaxBytes.
func (s *session) charge(key string) int64 {
	if !s.exists() {
		return 0
	}
	return (sessionBytes + 2*int64(len(key)) + s.bytes) / chargeStep * chargeStep
}

// update creates a session if necessary, drops its records up to acked, and adds those that it lacks.
func update(db *store.Tx, key string, acked uint64, used int64, records ...string) {
	list, _ := db.MakeList(key)
	s := sessionIn(list)
	before, userBefore := s.charge(key), s.userCharge(key)
	if !s.exists() {
		s.list = list
		list.PushBack("")
		watch(db, key, used)
	}
	s.acked, s.used = max(s.acked, acked), max(s.used, used)
	for s.records() > 0 && seqOf(list.At(0)) <= s.acked {
		record, _ := list.PopFront()
		s.bytes -= sizeOf(record)
	}
	for _, record := range records {
		seq := seqOf(record)
		if _, found := s.find(seq); !found && seq > s.acked {
			list.Insert(s.search(seq), record)
			s.highest, s.bytes = max(s.highest, seq), s.bytes+sizeOf(record)
		}
	}
	var room [4*binary.MaxVarintLen64 + 1]byte
	header := varint.AppendUints(room[:0], s.acked, s.highest, uint64(s.used), uint64(s.bytes))
	s.byUser = db.FeatureVersion() >= features.V4
	if s.byUser {
		header = append(header, 1)
	}
	list.Set(s.records(), core.UnsafeString(header))
	addUserBytes(db, key, s.userCharge(key)-userBefore)
	addBytes(db, s.charge(key)-before)
}
