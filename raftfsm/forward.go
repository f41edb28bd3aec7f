package raftfsm

import (
	"encoding/binary"
	"net"
	"sync/atomic"
	"time"

	"coordd/raftfsm/peer"
)

// forwardSink takes this node's commands to the leader of a group over a
// stream of frames: a section each way out, replies back.
type forwardSink struct {
	leader string // node id
	frames *peer.Frames
	broken atomic.Bool
}

// push implements sink. A backlog goes in frames of moderate size.
func (f *forwardSink) push(s section) {
	for len(s.cmds) > 0 {
		n := s.fit(entryBytes, entryCount)
		part := s
		part.cmds = s.cmds[:n]
		if part.sendRequest(f.frames) != nil {
			f.broken.Store(true)
			return
		}
		s.first += uint64(n)
		s.cmds = s.cmds[n:]
	}
}

// sendRequest sends what appendRequest adds. A command that fills an entry is not copied.
func (s *section) sendRequest(f *peer.Frames) error {
	if len(s.cmds) > 1 || len(s.cmds[0]) < entryBytes {
		return f.Send(s.appendRequest)
	}
	head := func(dst []byte) []byte { return binary.AppendUvarint(s.appendHead(dst), uint64(len(s.cmds[0]))) }
	return f.SendParts(head, s.cmds[0], binary.AppendUvarint(nil, uint64(min(s.looping, 1))))
}

// appendRequest adds what a leader is sent: the section, and how much of it is worth
// waiting for.
func (s *section) appendRequest(dst []byte) []byte {
	return binary.AppendUvarint(s.append(dst), uint64(min(s.looping, len(s.cmds))))
}

// request reads what appendRequest wrote. Nodes of before 2026-12-23 send the section
// alone.
func (d *decoder) request() section {
	s := d.section()
	if len(d.b) > 0 {
		s.looping = int(min(d.uvarint(), uint64(len(s.cmds))))
	}
	return s
}

// lookAgain has the route's leader checked soon.
func (r *Route) lookAgain() {
	if g := r.replica.Load(); g != nil {
		g.lookAgain()
		return
	}
	time.AfterFunc(readRetry, func() { poke(r.node.rerouted) }) // the delay limits redials of a former leader
}

// sendReplies sends replies to their origin in the form of a section.
func sendReplies(f *peer.Frames, start, first uint64, replies [][]byte) {
	for len(replies) > 0 {
		s := section{start: start, first: first, cmds: replies}
		n := s.fit(entryBytes, entryCount)
		s.cmds = replies[:n]
		if f.Send(s.append) != nil {
			return // the origin will come back and ask again
		}
		first += uint64(n)
		replies = replies[n:]
	}
}

// serveForward takes the commands of another node's clients. They are never
// forwarded on: a node that does not lead ends the stream at once.
func (g *Group) serveForward(conn net.Conn, origin string) {
	f := peer.NewFrames(conn)
	defer f.Close()
	g.mu.Lock()
	p := g.proposer
	if p != nil {
		if old := g.origins[origin]; old != nil {
			old.Close()
		}
		g.origins[origin] = f
	}
	g.mu.Unlock()
	if p == nil {
		return
	}
	defer func() {
		g.mu.Lock()
		if g.origins[origin] == f {
			delete(g.origins, origin)
		}
		g.mu.Unlock()
	}()
	node, _ := nodeOf(origin)
	for first := true; ; first = false {
		b, err := f.Receive()
		if err != nil {
			return
		}
		d := decoder{b: b}
		s := d.request()
		if d.failed || s.origin != origin {
			return
		}
		g.node.contacts.heard(node)
		if first && g.node.placed.Load() {
			g.resume(f, p, s)
		} else {
			p.push(s)
		}
	}
}

// resume queues the first section of a stream, which begins at the origin's oldest unanswered
// command. A node without a replica has no other way to get replies lost with its last stream.
func (g *Group) resume(f *peer.Frames, p *proposer, s section) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.origins[s.origin] == f {
		p.rewind(s)
		p.push(s)
	}
}
