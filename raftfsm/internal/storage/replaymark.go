package storage

import (
	"fmt"
	"os"
	"path/filepath"
)

const replayMarkName = "replaying"

// Position is a command in a group's log.
type Position struct {
	Index   uint64 // of the entry; 0 if there is none
	Command int    // among the entry's new commands, from 1; 0 if unknown
}

// ReplayMark records which entry a starting node is applying, so that it is known after the kernel
// has killed the process. If an entry ends a second start, its commands are recorded too, which
// would be too slow for all. The file is neither synced nor needed, so errors are ignored.
type ReplayMark struct {
	path    string
	file    *os.File // nil until the first write
	suspect uint64   // the entry that ended the last start
	current uint64   // the entry being applied
	fatal   Position // what has ended more than one start; kept until it has been applied
}

// ReadReplayMark returns the mark that the last start left in a group's directory, or an empty one.
func ReadReplayMark(groupDir string) *ReplayMark {
	m := &ReplayMark{path: filepath.Join(groupDir, replayMarkName)}
	b, _ := os.ReadFile(m.path)
	_, _ = fmt.Sscan(string(b), &m.suspect, &m.fatal.Index, &m.fatal.Command)
	return m
}

// Fatal returns the command that was running when an entry ended a start for the second time.
func (m *ReplayMark) Fatal() Position { return m.fatal }

// Begin is called before an entry is applied.
func (m *ReplayMark) Begin(index uint64) {
	if m.current = index; index == m.suspect {
		m.fatal = Position{Index: index}
	}
	m.write()
}

// Command is called before each command of that entry.
func (m *ReplayMark) Command(n int) {
	if m.current == m.fatal.Index {
		m.fatal.Command = n
		m.write()
	}
}

// End is called after that entry.
func (m *ReplayMark) End() {
	if m.current >= m.fatal.Index {
		m.fatal = Position{}
	}
	m.current = 0
	m.write()
}

func (m *ReplayMark) write() {
	if m.file == nil {
		m.file, _ = os.OpenFile(m.path, os.O_WRONLY|os.O_CREATE, 0o600)
	}
	if m.file != nil {
		_, _ = m.file.WriteAt(fmt.Appendf(nil, "%20d %20d %10d\n", m.current, m.fatal.Index, m.fatal.Command), 0)
	}
}

// Close keeps the file.
func (m *ReplayMark) Close() { _ = m.file.Close() }

// Remove closes and deletes the file, when the replay is over.
func (m *ReplayMark) Remove() {
	m.Close()
	_ = os.Remove(m.path)
}
