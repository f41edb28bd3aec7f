package raftfsm

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/transport"
)

// ReadLevel is how sure a read is that nobody knows better.
type ReadLevel int

// The levels of reading.
const (
	// ReadQuorum asks a majority for their terms after the read has come in:
	// linearizable, whatever clocks do and however long a node was paused.
	ReadQuorum ReadLevel = iota
	// ReadLease lets a leader answer within a lease (lease.go): linearizable as
	// long as clocks run at about the same speed.
	ReadLease
	// ReadStale answers from what this node has applied.
	ReadStale
)

// ParseReadLevel knows "quorum", "lease" and "stale".
func ParseReadLevel(s string) (ReadLevel, error) {
	for i, name := range []string{"quorum", "lease", "stale"} {
		if s == name {
			return ReadLevel(i), nil
		}
	}
	return 0, fmt.Errorf("%q is not quorum, lease or stale", s)
}

// readMark is what a leader confirms: a state machine that has applied index
// holds everything that was acknowledged before the confirmation was asked for.
type readMark struct {
	term  uint64 // in which the leader confirmed; the entry at index is of it
	index uint64
	now   int64 // the leader's clock (ms), for telling how long a key still has
}

// Read returns when this node's state machine may be read at the level that the
// node is set to: at once with ReadStale, else as ReadIndex.
func (g *Group) Read(ctx context.Context) (now int64, err error) {
	if g.node.cfg.Reads == ReadStale && !g.isClosed() {
		return g.Now(), nil
	}
	return g.ReadIndex(ctx)
}

// Now is this node's estimate of log time in ms. WallTime gives the time of day.
func (g *Group) Now() int64 { return g.clock.now() }

// ReadIndex returns when this node's state machine holds all that was acknowledged
// before. now is the leader's clock in ms. Without a leader it waits until ctx ends
// and returns ErrUnavailable.
func (g *Group) ReadIndex(ctx context.Context) (now int64, err error) {
	for !g.isClosed() {
		m, err := g.mark(ctx)
		if err == nil {
			err = g.reach(ctx, m)
		}
		if err == nil && !g.isClosed() {
			return m.now, nil
		}
		select {
		case <-ctx.Done():
			return 0, ErrUnavailable
		case <-time.After(readRetry):
		}
	}
	return 0, ErrUnavailable
}

// readRetry is the pause before a read that found no leader asks again.
const readRetry = 10 * time.Millisecond

// Readers marks the context of a Read or ReadIndex that stands for n clients. The batch delay
// counts clients, however they are divided among calls.
func Readers(ctx context.Context, n int) context.Context {
	return context.WithValue(ctx, readers{}, n)
}

type readers struct{}

func readersOf(ctx context.Context) int {
	if n, ok := ctx.Value(readers{}).(int); ok {
		return n
	}
	return 1
}

// mark gets a confirmed mark, from this node if it leads, else from the leader.
func (g *Group) mark(ctx context.Context) (readMark, error) {
	if g.ready.Load() != 0 {
		if m, ok := g.leased(); ok {
			return m, nil
		}
	}
	type answer struct {
		mark readMark
		err  error
	}
	ch := make(chan answer, 1)
	done := func(m readMark, err error) { ch <- answer{m, err} }
	looping := ofLoops(ctx, readersOf(ctx))
	if g.ready.Load() != 0 {
		g.confirm(looping, done)
	} else {
		g.questions.add(done, looping)
	}
	select {
	case a := <-ch:
		return a.mark, a.err
	case <-ctx.Done():
		return readMark{}, ctx.Err()
	}
}

// confirm has this node's leadership of the group confirmed by a majority. done
// is called once and must not block; looping is as in rounds.add.
func (g *Group) confirm(looping int, done func(readMark, error)) {
	now := g.clock.now()
	if !g.due(now) {
		g.ask(looping, done)
		return
	}
	// Something has expired that no entry has said yet: let the log say it first.
	// One entry may not be enough, for the machine bounds what it does in each.
	g.goFunc(func() {
		if err := g.tickWhile(func() bool { return g.due(now) }); err != nil {
			done(readMark{}, errNotLeader)
			return
		}
		g.ask(looping, done)
	})
}

// ask has the voters confirm. A node that is the only one need not ask: nobody else
// can be elected before it has written a configuration that says so.
func (g *Group) ask(looping int, done func(readMark, error)) {
	if !g.alone() {
		g.node.confirmer.add(g, looping, done)
		return
	}
	m := readMark{g.ready.Load(), g.raft.CommitIndex(), g.clock.now()}
	if m.term == 0 {
		done(m, errNotLeader)
		return
	}
	done(m, nil)
}

// due tells whether the machine has something to do that was due at a time.
func (g *Group) due(now int64) bool {
	next := g.fsm.machine.NextDeadline()
	return next != 0 && next <= now
}

// reach waits until the state machine has applied a mark's index.
func (g *Group) reach(ctx context.Context, m readMark) error {
	if g.fsm.applied.value.Load() >= m.index {
		return nil
	}
	ch := make(chan struct{})
	g.fsm.applied.when(m.index, func() { close(ch) })
	pause := time.Millisecond
	for {
		g.nudge(m)
		t := time.NewTimer(pause)
		select {
		case <-ch:
			t.Stop()
			return nil
		case <-ctx.Done():
			t.Stop()
			return ctx.Err()
		case <-t.C:
			if g.isClosed() {
				return ErrUnavailable
			}
			pause = min(2*pause, steerInterval)
		}
	}
}

// nudge tells this node's raft that the entry at the mark is committed. A
// follower learns that only with the leader's next AppendEntries, up to
// CommitTimeout later; the leader's confirmation says the same, so we hand raft
// the message that the leader could have sent: no entries, the one before them
// at index with term, committed. Raft checks it as any other: it does nothing
// where the term is over or our log differs.
func (g *Group) nudge(m readMark) {
	addr, id := g.raft.LeaderWithID()
	if id == "" || string(id) == g.node.id || g.raft.LastIndex() < m.index || g.raft.CurrentTerm() != m.term {
		return
	}
	if g.raft.CommitIndex() >= m.index { // only apply is behind; each waiting read would open a connection
		return
	}
	self := raft.ServerID(g.node.id)
	req := &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{
			ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: g.trans.EncodePeer(id, addr),
		},
		Term: m.term, PrevLogEntry: m.index, PrevLogTerm: m.term, LeaderCommitIndex: m.index,
	}
	// Its result does not matter: the caller waits for the state machine.
	_ = g.trans.AppendEntries(self, transport.SelfAddress, req, &raft.AppendEntriesResponse{})
}

// askLeaderFor answers the reads of a follower: one question to the leader does for all.
func (g *Group) askLeaderFor(waiting []func(readMark, error)) {
	m, err := g.askLeader()
	for _, done := range waiting {
		done(m, err)
	}
}

// askLeader asks the leader for a mark, and gives up when another one leads.
func (g *Group) askLeader() (readMark, error) {
	addr, id := g.raft.LeaderWithID()
	if id == "" || string(id) == g.node.id {
		return readMark{}, errNotLeader
	}
	type answer struct {
		body []byte
		err  error
	}
	ch := make(chan answer, 1)
	began, within := time.Now(), g.answers.next()
	defer g.answers.took(began)
	g.node.caller.Go(addresseeOf(id, addr), verbReadIndex, binary.BigEndian.AppendUint32(nil, g.ID), func(b []byte, err error) { ch <- answer{b, err} })
	look := time.NewTicker(leaderGlance)
	defer look.Stop()
	for {
		select {
		case a := <-ch:
			if a.err != nil {
				return readMark{}, a.err
			}
			return parseMark(a.body)
		case <-look.C:
			if _, now := g.raft.LeaderWithID(); now != id || time.Since(began) > within {
				return readMark{}, errNotLeader
			}
		}
	}
}

// leaderGlance is how often who waits for a leader looks whether it still is one.
const leaderGlance = 50 * time.Millisecond

func parseMark(b []byte) (readMark, error) {
	d := decoder{b: b}
	m := readMark{term: d.uvarint(), index: d.uvarint(), now: int64(d.uvarint())}
	if d.failed {
		return readMark{}, errEntry
	}
	return m, nil
}

// serveReadIndex answers askLeader.
func (n *Node) serveReadIndex(body []byte, respond func([]byte, error)) {
	g := n.groupOf(body)
	if g == nil || g.ready.Load() == 0 {
		respond(nil, errNotLeader)
		return
	}
	answer := func(m readMark, err error) {
		b := binary.AppendUvarint(nil, m.term)
		b = binary.AppendUvarint(b, m.index)
		respond(binary.AppendUvarint(b, uint64(m.now)), err)
	}
	if m, ok := g.leased(); ok {
		answer(m, nil)
		return
	}
	g.confirm(0, answer)
}
