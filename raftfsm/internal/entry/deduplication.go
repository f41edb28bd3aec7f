package entry

import (
	"encoding/binary"
	"maps"
	"slices"

	"coordd/internal/varint"
)

// Windows is the deduplication state of a group, by origin. A command that is resent after a
// leader change gets its recorded reply instead of being applied again (Ongaro's dissertation,
// 6.3). It is replicated state: only the log changes it.
type Windows map[string]*Window

// Window is the deduplication window of one origin, whose commands are applied in order and
// without gaps.
type Window struct {
	Start   uint64
	Acked   uint64
	Next    uint64
	Replies [][]byte // of the commands in [Acked, Next)
}

// Admit returns the window of a section after applying its acknowledgment. It returns nil for
// a section from an earlier start of its origin, whose numbers would clash with the current ones.
func (ws Windows) Admit(s *Section) *Window {
	w := ws[s.Origin]
	switch {
	case w == nil || s.Start > w.Start:
		w = &Window{Start: s.Start, Acked: s.Acked, Next: s.Acked}
		ws[s.Origin] = w
	case s.Start < w.Start:
		return nil
	case s.Acked <= w.Acked:
	case s.Acked >= w.Next:
		w.Acked, w.Next, w.Replies = s.Acked, s.Acked, nil
	default: // the copy lets the GC free the acknowledged replies
		w.Acked, w.Replies = s.Acked, slices.Clone(w.Replies[s.Acked-w.Acked:])
	}
	return w
}

// Expect counts the next n commands as applied, and reserves space for their replies.
func (w *Window) Expect(n int) {
	w.Next += uint64(n)
	w.Replies = append(w.Replies, make([][]byte, n)...)
}

// Record stores the replies of the commands from first on, unless they are acknowledged already.
func (w *Window) Record(first uint64, replies [][]byte) {
	for i, r := range replies {
		if n := first + uint64(i); n >= w.Acked {
			w.Replies[n-w.Acked] = r
		}
	}
}

// Append appends the windows to a snapshot, ordered by origin.
func (ws Windows) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(ws)))
	for _, origin := range slices.Sorted(maps.Keys(ws)) {
		w := ws[origin]
		s := Section{Origin: origin, Start: w.Start, Acked: w.Acked, First: w.Next, Cmds: w.Replies}
		dst = s.Append(dst)
	}
	return dst
}

// ReadWindows reads what Append wrote, and copies the replies.
func ReadWindows(r *varint.Reader) Windows {
	ws := Windows{}
	for n := r.Uint(); n > 0 && r.Err == nil; n-- {
		s := ReadSection(r)
		if s.Acked > s.First || s.First-s.Acked != uint64(len(s.Cmds)) {
			r.Fail()
			break
		}
		for i, reply := range s.Cmds {
			s.Cmds[i] = slices.Clone(reply)
		}
		ws[s.Origin] = &Window{Start: s.Start, Acked: s.Acked, Next: s.First, Replies: s.Cmds}
	}
	return ws
}
