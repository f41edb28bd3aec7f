package raftfsm

import "time"

// A follower learns that an entry is committed with the leader's next entry, or
// up to CommitTimeout later when none follows: too late for clients there that
// wait for a message or an element. So a leader that has applied an entry and
// has no other to send tells its followers at once, on the streams by which
// they forward commands. The news is hints alone (nudge): whether they are
// true is judged by raft.

// noticePause is how long a leader waits for another entry, which would carry
// the same news. On an overloaded node that entry takes longer to come and notices add to
// the load, so the pause grows with the time that commits spend queueing.
const (
	noticePause    = time.Millisecond
	maxNoticePause = 10 * time.Millisecond
)

// noticeRoom is how much may wait, in bytes, for a follower that is told: to one
// that stands still news would pile up.
const noticeRoom = 64 << 10

// noticeStart stands in a section in the place of a node's start, of which the
// first is 1: the section is a notice, of the term acked and the index first.
const noticeStart = 0

// keepNotified tells followers of commits while this node leads. An entry that follows an idle
// moment is announced without the pause, since another is then unlikely to come within it.
func (g *Group) keepNotified() {
	pause := time.NewTimer(time.Hour)
	defer pause.Stop()
	var told uint64
	announce := func() {
		if index := g.fsm.applied.value.Load(); index > told && g.notify(index) {
			told = index
		}
	}
	for idle := false; ; {
		select {
		case <-g.closed:
			return
		case <-g.committed:
			if idle {
				announce()
			}
			idle = false
			pause.Reset(min(max(g.pipelining.commit.excess(), noticePause), maxNoticePause))
		case <-pause.C:
			if idle = g.idle(); idle {
				announce()
			}
		}
	}
}

// idle reports whether no entry is on its way, which poke would follow.
func (g *Group) idle() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.proposer != nil && !g.proposer.busy()
}

// notify sends a notice if this node leads.
func (g *Group) notify(index uint64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	term := g.ready.Load()
	if term == 0 {
		return false
	}
	s := section{start: noticeStart, acked: term, first: index}
	for origin, f := range g.origins {
		if _, renewals := nodeOf(origin); !renewals && f.Unsent() < noticeRoom {
			_ = f.Send(s.append) // an error ends the stream, and its reader notices
		}
	}
	return true
}

// takeNotices hands raft the newest notice, one at a time; it ends with the
// group.
func (g *Group) takeNotices() {
	for {
		select {
		case <-g.closed:
			return
		case m := <-g.notices:
			if g.fsm.applied.value.Load() < m.index {
				g.nudge(m)
			}
		}
	}
}

// noticed keeps the newest notice for takeNotices and does not wait.
func (g *Group) noticed(m readMark) {
	select {
	case <-g.notices: // older news
	default:
	}
	select {
	case g.notices <- m:
	default:
	}
}
