// Package readindex makes reads linearizable on every node (Ongaro's dissertation, 6.4).
//
// The leader notes its commit index and then confirms that it still leads, by asking a majority
// (confirm.go) or by its leader lease (lease.go). A follower gets such a read index from the leader.
// Either then waits until it has applied that index.
package readindex

import (
	"cmp"
	"context"
	"encoding/binary"
	"time"

	"coordd/internal/varint"
	"coordd/internal/wait"
	"coordd/raftfsm/internal/batching"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/peer"
)

type readersKey struct{}

// WithReaders marks the context of a read that stands for n clients.
func WithReaders(ctx context.Context, n int) context.Context {
	return context.WithValue(ctx, readersKey{}, n)
}

// point is a read index. A state machine that has applied it holds all that was acknowledged
// before it was requested.
type point struct {
	term  uint64 // in which the leader confirmed it; the entry at index is of that term
	index uint64
	now   int64 // the leader's log time (ms)
}

// callback receives a read index. It is called once and must not block.
type callback func(point, error)

// Reader serves the linearizable reads of one replica.
type Reader struct {
	replica   *replica.Replica
	confirmer *Confirmer
	tickWhile func(needed func() bool) error

	lease     lease
	following *batching.Rounds[callback] // reads that wait for the leader's read index
	timeout   rpc.AdaptiveTimeout        // of those rounds
}

// NewReader returns the Reader of r. tickWhile commits entries that advance log time for as long
// as needed returns true.
func (c *Confirmer) NewReader(r *replica.Replica, tickWhile func(needed func() bool) error) *Reader {
	rd := &Reader{replica: r, confirmer: c, tickWhile: tickWhile}
	rd.following = batching.NewRounds(r.Context.Done(), func(waiting []callback) {
		p, err := rd.askLeader()
		for _, done := range waiting {
			done(p, err)
		}
	})
	return rd
}

// ReadIndex returns the leader's log time (ms) once the replica has applied all that was
// acknowledged before. Without a leader it waits until ctx ends.
func (rd *Reader) ReadIndex(ctx context.Context) (now int64, err error) {
	for r := rd.replica; !r.Closed(); {
		serving := r.Serving.Next()
		p, err := rd.get(ctx)
		if err == nil && rd.awaitApplied(ctx, p) && !r.Closed() {
			return p.now + r.Skipped(), nil
		}
		select {
		case <-serving:
		case <-time.After(cluster.RetryDelay):
		case <-ctx.Done():
			return 0, cluster.ErrUnavailable
		}
	}
	return 0, cluster.ErrUnavailable
}

func (rd *Reader) get(ctx context.Context) (point, error) {
	if p, ok := rd.leased(); ok {
		return p, nil
	}
	type answer struct {
		point
		err error
	}
	answers := make(chan answer, 1)
	done := func(p point, err error) { answers <- answer{p, err} }
	readers, ok := ctx.Value(readersKey{}).(int)
	if !ok {
		readers = 1
	}
	if closedLoop := batching.ClosedLoopCount(ctx, readers); rd.replica.ServingTerm() != 0 {
		rd.confirm(closedLoop, done)
	} else {
		rd.following.Add(done, closedLoop)
	}
	select {
	case a := <-answers:
		return a.point, a.err
	case <-ctx.Done():
		return point{}, ctx.Err()
	}
}

// unconfirmed returns the leader's current position.
func (rd *Reader) unconfirmed() point {
	return point{rd.replica.ServingTerm(), rd.replica.Raft.CommitIndex(), rd.replica.Clock.Now()}
}

// confirm gets a read index on the leader. If a deadline has passed, the log must say so first.
func (rd *Reader) confirm(closedLoop int, done callback) {
	r, now := rd.replica, rd.replica.Clock.Now()
	if !r.ReadNeedsTick(now) {
		rd.askVoters(closedLoop, done)
		return
	}
	r.Go(func() {
		if rd.tickWhile(func() bool { return r.ReadNeedsTick(now) }) != nil {
			done(point{}, cluster.ErrNotLeader)
			return
		}
		rd.askVoters(closedLoop, done)
	})
}

// askVoters skips the round for a sole voter: no other node can be elected until it has
// appended a configuration with more voters.
func (rd *Reader) askVoters(closedLoop int, done callback) {
	if !rd.replica.SoleVoter() {
		rd.confirmer.rounds.Add(request{rd, done}, closedLoop)
	} else if p := rd.unconfirmed(); p.term != 0 {
		done(p, nil)
	} else {
		done(p, cluster.ErrNotLeader)
	}
}

func (rd *Reader) awaitApplied(ctx context.Context, p point) bool {
	r := rd.replica
	if r.Applied() >= p.index {
		return true
	}
	r.Transport.NoteCommit(p.term, p.index)
	select {
	case <-r.AwaitApplied(p.index):
		return true
	case <-ctx.Done():
	case <-r.Context.Done():
	}
	return false
}

// askLeader gives up when another node becomes the leader.
func (rd *Reader) askLeader() (point, error) {
	r, leader := rd.replica, rd.replica.Leader()
	if leader.ID == "" || leader.ID == r.Env.NodeID {
		return point{}, cluster.ErrNotLeader
	}
	began, timeout := time.Now(), rd.timeout.Next()
	defer rd.timeout.Record(began)
	b, err := rd.confirmer.cfg.Peers.CallWhile(r.Context, leader, rpc.ReadIndex, rpc.GroupBody(r.ID), r.Env.Activity, func() bool {
		return r.Leader().ID == leader.ID && time.Since(began) <= timeout
	})
	reply := varint.Reader{Rest: b}
	p := point{reply.Uint(), reply.Uint(), int64(reply.Uint())}
	return p, cmp.Or(err, reply.Err)
}

// serveReadIndex answers askLeader.
func (c *Confirmer) serveReadIndex(req rpc.Request, respond peer.Respond) {
	answer := func(p point, err error) {
		respond(binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(nil, p.term), p.index), uint64(p.now)), err)
	}
	if rd := c.cfg.Reader(rpc.GroupOf(req.Body)); rd == nil || rd.replica.ServingTerm() == 0 {
		respond(nil, cluster.ErrNotLeader)
	} else if p, ok := rd.leased(); ok {
		answer(p, nil)
	} else {
		rd.confirm(0, answer)
	}
}

// CommittedWithout reports whether a configuration without a node is committed. Raft exposes
// only the latest configuration, and not its index. But after ReadIndex the local log is a prefix
// of the leader's for the rest of the term, so it is enough that all of it is applied in that term.
func (rd *Reader) CommittedWithout(ctx context.Context, id string) bool {
	r, term := rd.replica, rd.replica.Term()
	if cluster.HasServer(r.Servers(), id) {
		return false
	}
	if _, err := rd.ReadIndex(ctx); err != nil || cluster.HasServer(r.Servers(), id) {
		return false
	}
	last, err := r.Log.LastIndex()
	for err == nil && r.Applied() < last && r.Term() == term {
		if !wait.Sleep(ctx, cluster.RetryDelay) {
			return false
		}
	}
	return err == nil && r.Term() == term
}
