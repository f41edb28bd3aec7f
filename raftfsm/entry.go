package raftfsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/storage"
)

// entryVersion is the newest log entry format. Each entry starts with the version that
// introduced its kind, and a node that meets a newer one stops.
const entryVersion = LatestFeatureVersion

// entryKind is what a log entry of ours is for.
type entryKind byte

// The kinds of entry. The values are in the log and never change.
const (
	batchEntry      entryKind = 'b' // commands
	startEntry      entryKind = 's' // follows an outage: it starts a leader's term, or has renewals during a stall
	tickEntry       entryKind = 't' // time only: keys that are due go
	checkpointEntry entryKind = 'c' // all nodes hash their whole state here
	featureEntry    entryKind = 'v' // raises the group's feature version to value
	wallEntry       entryKind = 'w' // sets the offset of wall time from log time to value
)

// version returns the entry format of a kind, or 0 if the kind is unknown.
func (k entryKind) version() byte {
	switch k {
	case batchEntry, startEntry, tickEntry, checkpointEntry:
		return 1
	case featureEntry, wallEntry:
		return 2
	}
	return 0
}

func (k entryKind) hasValue() bool { return k == featureEntry || k == wallEntry }

// entry is what one Raft log entry holds, without its kind's meaning.
type entry struct {
	kind     entryKind
	now      int64 // log time in ms, stamped by the leader
	value    int64 // see the kinds
	sections []section
}

// version returns the entry's format. A raise has the number of its feature version, so that
// an older binary reports a newer format instead of a damaged log.
func (e *entry) version() byte {
	if e.kind == featureEntry && e.value > featureV2 {
		return byte(e.value)
	}
	return e.kind.version()
}

// section is a run of commands from one origin, numbered from first on without
// a gap. A command of no bytes is one whose client has stopped waiting: it does
// nothing, but keeps the numbers whole.
type section struct {
	origin string // node id
	start  uint64 // which start of that node: a later one ends all before it
	acked  uint64 // the origin has the answers of all numbers below
	first  uint64
	cmds   [][]byte

	looping int // how many commands are of clients in a loop (pace.go); a log entry does not hold it
}

// next is the number after the section's last.
func (s *section) next() uint64 { return s.first + uint64(len(s.cmds)) }

// follows tells whether b may be appended to s as one section.
func (s *section) follows(b *section) bool {
	return s.origin == b.origin && s.start == b.start && s.next() == b.first
}

// size is about how many bytes the section takes in an entry.
func (s *section) size() int {
	n := len(s.origin) + 24
	for _, c := range s.cmds {
		n += len(c) + 4
	}
	return n
}

// append adds the entry's bytes to dst.
func (e *entry) append(dst []byte) []byte {
	dst = append(dst, e.version(), byte(e.kind))
	dst = binary.AppendUvarint(dst, uint64(e.now))
	if e.kind.hasValue() {
		dst = binary.AppendUvarint(dst, uint64(e.value))
	}
	for i := range e.sections {
		dst = e.sections[i].append(dst)
	}
	return dst
}

// append adds the section's bytes to dst.
func (s *section) append(dst []byte) []byte {
	dst = s.appendHead(dst)
	for _, c := range s.cmds {
		dst = binary.AppendUvarint(dst, uint64(len(c)))
		dst = append(dst, c...)
	}
	return dst
}

// appendHead adds what precedes the section's commands.
func (s *section) appendHead(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(s.origin)))
	dst = append(dst, s.origin...)
	dst = binary.AppendUvarint(dst, s.start)
	dst = binary.AppendUvarint(dst, s.acked)
	dst = binary.AppendUvarint(dst, s.first)
	return binary.AppendUvarint(dst, uint64(len(s.cmds)))
}

// errEntry is the cause of every decoding failure.
var errEntry = errors.New("malformed log entry")

// parseEntry decodes b. The commands alias b.
func parseEntry(b []byte) (entry, error) {
	if len(b) < 2 {
		return entry{}, errEntry
	}
	if b[0] == 0 || b[0] > entryVersion {
		return entry{}, fmt.Errorf("%w: version %d, this binary supports %d", errEntry, b[0], entryVersion)
	}
	e := entry{kind: entryKind(b[1])}
	d := decoder{b: b[2:]}
	e.now = int64(d.uvarint())
	if e.kind.hasValue() {
		e.value = int64(d.uvarint())
	}
	if e.kind == featureEntry && e.value > LatestFeatureVersion {
		return entry{}, fmt.Errorf("%w: feature version %d, this binary supports %d", errEntry, e.value, LatestFeatureVersion)
	}
	if e.version() != b[0] {
		return entry{}, fmt.Errorf("%w: kind %q", errEntry, b[1])
	}
	for !d.failed && len(d.b) > 0 {
		e.sections = append(e.sections, d.section())
	}
	if d.failed {
		return entry{}, errEntry
	}
	return e, nil
}

// decoder reads what the appends above wrote; failed says that bytes ran out.
type decoder struct {
	b      []byte
	failed bool
}

func (d *decoder) uvarint() uint64 {
	v, n := binary.Uvarint(d.b)
	if n <= 0 {
		d.b, d.failed = nil, true
		return 0
	}
	d.b = d.b[n:]
	return v
}

func (d *decoder) bytes() []byte {
	n := d.uvarint()
	if n > uint64(len(d.b)) {
		d.b, d.failed = nil, true
		return nil
	}
	v := d.b[:n:n]
	d.b = d.b[n:]
	return v
}

// text is bytes as a string of its own: it keeps no entry alive.
func (d *decoder) text() string { return strings.Clone(string(d.bytes())) }

func (d *decoder) section() section {
	s := section{origin: d.text(), start: d.uvarint(), acked: d.uvarint(), first: d.uvarint()}
	n := d.uvarint()
	if n > uint64(len(d.b)) { // a command takes a byte at least
		d.b, d.failed = nil, true
		return section{}
	}
	s.cmds = make([][]byte, n)
	for i := range s.cmds {
		s.cmds[i] = d.bytes()
	}
	return s
}

// MaxEntryBytes is the largest command that Propose takes. raft-wal writes larger
// entries than it reads again, which are 64 MiB; what is left is for small commands
// that are packed into the same entry (entryBytes, renewalBytes), and for the envelope.
const MaxEntryBytes = 62 << 20

// validateEntry checks that this binary can apply an entry whose checksum is valid.
func validateEntry(dir string, l *raft.Log) error {
	if l.Type != raft.LogCommand {
		return nil
	}
	_, err := parseEntry(l.Data)
	if err != nil && len(l.Data) > 0 && l.Data[0] > entryVersion {
		return &VersionError{File: dir, What: fmt.Sprintf("entry %d has version %d, this binary supports %d", l.Index, l.Data[0], entryVersion)}
	}
	if err != nil {
		return storage.Damaged(dir, "entry %d: %v", l.Index, err)
	}
	return nil
}
