// Package entry is the format of Raft log entries, and the deduplication of the commands in them.
//
// An entry has a kind, a log time and sections. A section is a run of numbered commands from one
// origin, which is a node. The numbers let every replica apply a command exactly once, however
// often its origin has sent it.
package entry

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"coordd/internal/features"
	"coordd/internal/varint"
	"coordd/raftfsm/internal/storage"
)

// Limits of one entry.
const (
	BatchBytes    = 1 << 20 // batching stops here; a single command may be larger
	BatchCommands = 8192
	// MaxCommandBytes leaves room for a batch and renewals below 64 MiB, the largest entry that
	// raft-wal can read back.
	MaxCommandBytes = 62 << 20
)

// Kind is the purpose of an entry.
type Kind byte

// The kinds of entry. The values are in the log and never change.
const (
	Batch      Kind = 'b' // commands
	Start      Kind = 's' // follows an outage: it starts a leader's term, or has renewals during a stall
	Tick       Kind = 't' // only advances time
	Checkpoint Kind = 'c' // all nodes hash their whole state here
	Feature    Kind = 'v' // raises the group's feature version to Value
	Wall       Kind = 'w' // sets the offset of wall time from log time to Value
	Skip       Kind = 'f' // raises the time that tests have skipped to Value
	Forget     Kind = 'x' // drops the deduplication windows of its sections' origins
)

func (k Kind) hasValue() bool { return k == Feature || k == Wall || k == Skip }

// Entry is the content of one Raft log entry.
type Entry struct {
	Kind     Kind
	Now      int64 // log time in ms, stamped by the leader
	Value    int64
	Sections []Section
}

// version returns the format that introduced the entry's kind, or 0 if that is unknown. A raise
// has its feature version, so that an older binary reports a newer format instead of damage.
func (e *Entry) version() byte {
	switch e.Kind {
	case Batch, Start, Tick, Checkpoint:
		return 1
	case Wall:
		return 2
	case Skip:
		return features.V4
	case Forget:
		return features.V5
	case Feature:
		return byte(max(e.Value, features.V2))
	}
	return 0
}

// Encode returns the entry's bytes.
func (e *Entry) Encode() []byte {
	size := 16
	for i := range e.Sections {
		size += e.Sections[i].Size()
	}
	b := binary.AppendUvarint(append(make([]byte, 0, size), e.version(), byte(e.Kind)), uint64(e.Now))
	if e.Kind.hasValue() {
		b = binary.AppendUvarint(b, uint64(e.Value))
	}
	for i := range e.Sections {
		b = e.Sections[i].Append(b)
	}
	return b
}

// ErrMalformed is the cause of every decoding failure.
var ErrMalformed = errors.New("malformed log entry")

// Parse decodes b. The commands alias b.
func Parse(b []byte) (Entry, error) {
	if len(b) < 2 {
		return Entry{}, ErrMalformed
	}
	if b[0] == 0 || b[0] > features.Latest {
		return Entry{}, fmt.Errorf("%w: version %d, this binary supports %d", ErrMalformed, b[0], features.Latest)
	}
	r := varint.Reader{Rest: b[2:]}
	e := Entry{Kind: Kind(b[1]), Now: int64(r.Uint())}
	if e.Kind.hasValue() {
		e.Value = int64(r.Uint())
	}
	if e.Kind == Feature && e.Value > features.Latest {
		return Entry{}, fmt.Errorf("%w: feature version %d, this binary supports %d", ErrMalformed, e.Value, features.Latest)
	}
	if e.version() != b[0] {
		return Entry{}, fmt.Errorf("%w: kind %q", ErrMalformed, b[1])
	}
	for r.More() {
		e.Sections = append(e.Sections, ReadSection(&r))
	}
	if r.Err != nil {
		return Entry{}, ErrMalformed
	}
	return e, nil
}

// Validate checks that this binary can apply an entry of the log in dir.
func Validate(dir string, l *raft.Log) error {
	if l.Type != raft.LogCommand {
		return nil
	}
	switch _, err := Parse(l.Data); {
	case err == nil:
		return nil
	case len(l.Data) > 0 && l.Data[0] > features.Latest:
		return &storage.VersionError{File: dir, What: fmt.Sprintf("entry %d has version %d, this binary supports %d", l.Index, l.Data[0], features.Latest)}
	default:
		return storage.Damaged(dir, "entry %d: %v", l.Index, err)
	}
}

// Section is a run of commands from one origin, with consecutive sequence numbers. An empty
// command was abandoned by its client: it does nothing, but keeps its number.
type Section struct {
	Origin string
	Start  uint64 // the origin's start counter; a later start supersedes the earlier ones
	Acked  uint64 // the origin has the replies of all lower numbers
	First  uint64
	Cmds   [][]byte

	ClosedLoop int // how many commands are from closed-loop clients; not part of the encoding
}

// Next returns the sequence number after the section's last.
func (s *Section) Next() uint64 { return s.First + uint64(len(s.Cmds)) }

// Precedes reports whether b continues s.
func (s *Section) Precedes(b *Section) bool {
	return s.Origin == b.Origin && s.Start == b.Start && s.Next() == b.First
}

// Size estimates the encoded size.
func (s *Section) Size() int {
	n := len(s.Origin) + 24
	for _, c := range s.Cmds {
		n += len(c) + 4
	}
	return n
}

// Cut removes and returns the first commands that fit into the limits, and at least one.
func (s *Section) Cut(bytes, commands int) Section {
	n := 0
	for n < len(s.Cmds) && n < commands {
		if bytes -= len(s.Cmds[n]) + 4; bytes < 0 && n > 0 {
			break
		}
		n++
	}
	head := *s
	head.Cmds, s.Cmds, s.First = s.Cmds[:n:n], s.Cmds[n:], s.First+uint64(n)
	return head
}

// Append appends the encoded section.
func (s *Section) Append(dst []byte) []byte {
	dst = s.AppendHeader(dst)
	for _, c := range s.Cmds {
		dst = varint.AppendBytes(dst, c)
	}
	return dst
}

// AppendHeader appends what precedes the commands.
func (s *Section) AppendHeader(dst []byte) []byte {
	dst = varint.AppendBytes(dst, s.Origin)
	for _, v := range [...]uint64{s.Start, s.Acked, s.First, uint64(len(s.Cmds))} {
		dst = binary.AppendUvarint(dst, v)
	}
	return dst
}

// ReadSection reads what Append wrote. The commands alias the message.
func ReadSection(r *varint.Reader) Section {
	s := Section{Origin: r.Text(), Start: r.Uint(), Acked: r.Uint(), First: r.Uint()}
	n := r.Uint()
	if n > uint64(len(r.Rest)) { // a command takes at least one byte
		r.Fail()
		return Section{}
	}
	s.Cmds = make([][]byte, n)
	for i := range s.Cmds {
		s.Cmds[i] = r.Bytes()
	}
	return s
}
