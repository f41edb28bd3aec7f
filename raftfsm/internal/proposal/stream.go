package proposal

import (
	"encoding/binary"
	"sync/atomic"

	"coordd/internal/varint"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/peer"
)

// On a forwarding stream, a request is a section followed by its ClosedLoop count.
// Replies come back as a section without an origin. A section whose Start is
// noticeStart is a commit notice instead, with the term in Acked and the index in First. On the lane
// for renewals, those are the origin's start and its first uncommitted number.
const noticeStart = 0 // start counters begin at 1

// stream is the sink for a leader on another node.
type stream struct {
	leader string // node ID
	frames *peer.Frames
	broken atomic.Bool
}

// push implements sink. A backlog goes in frames of moderate size.
func (st *stream) push(s entry.Section) {
	for len(s.Cmds) > 0 {
		if sendRequest(st.frames, s.Cut(entry.BatchBytes, entry.BatchCommands)) != nil {
			st.broken.Store(true)
			return
		}
	}
}

// receive passes on replies and commit notices until the stream ends.
func (st *stream) receive(resolve func(start, first uint64, replies [][]byte), committed func(term, index uint64)) {
	defer st.broken.Store(true)
	defer st.frames.Close()
	for {
		b, err := st.frames.Receive()
		r := varint.Reader{Rest: b}
		switch s := entry.ReadSection(&r); {
		case err != nil || r.Err != nil:
			return
		case s.Start == noticeStart:
			committed(s.Acked, s.First)
		default:
			resolve(s.Start, s.First, s.Cmds)
		}
	}
}

// sendRequest does not copy a command that fills an entry.
func sendRequest(f *peer.Frames, s entry.Section) error {
	closedLoop := uint64(min(s.ClosedLoop, len(s.Cmds)))
	if len(s.Cmds) > 1 || len(s.Cmds[0]) < entry.BatchBytes {
		return f.Send(func(dst []byte) []byte { return binary.AppendUvarint(s.Append(dst), closedLoop) })
	}
	head := func(dst []byte) []byte { return binary.AppendUvarint(s.AppendHeader(dst), uint64(len(s.Cmds[0]))) }
	return f.SendParts(head, s.Cmds[0], binary.AppendUvarint(nil, closedLoop))
}

func parseRequest(b []byte) (entry.Section, error) {
	r := varint.Reader{Rest: b}
	s := entry.ReadSection(&r)
	s.ClosedLoop = int(min(r.Uint(), uint64(len(s.Cmds))))
	return s, r.Err
}

func sendReplies(f *peer.Frames, s entry.Section) {
	for len(s.Cmds) > 0 {
		if part := s.Cut(entry.BatchBytes, entry.BatchCommands); f.Send(part.Append) != nil {
			return // the origin reconnects and asks again
		}
	}
}
