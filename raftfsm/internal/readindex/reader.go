package readindex

import (
	"context"
	"sync/atomic"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/batching"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/replica"
)

type readersKey struct{}

// WithReaders marks the context of a read that stands for n clients.
func WithReaders(ctx context.Context, n int) context.Context {
	return context.WithValue(ctx, readersKey{}, n)
}

type maxLagKey struct{}

// WithMaxLag marks the context of a read that fails unless the replica applies its read index within lag of getting it.
func WithMaxLag(ctx context.Context, lag time.Duration) context.Context {
	return context.WithValue(ctx, maxLagKey{}, lag)
}

// closedLoop returns how many closed-loop clients a read stands for.
func closedLoop(ctx context.Context) int {
	readers, _ := ctx.Value(readersKey{}).(int)
	return batching.ClosedLoopCount(ctx, max(readers, 1))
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

	lease atomic.Pointer[lease] // nil without one
	// A follower's requests to the leader. Those for a tick are apart, since they are slower and confirm nothing.
	following, ticking *batching.Rounds[waiter]
}

// NewReader returns the Reader of r. tickWhile commits entries that advance log time for as long
// as needed returns true.
func (c *Confirmer) NewReader(r *replica.Replica, tickWhile func(needed func() bool) error) *Reader {
	return &Reader{
		replica: r, confirmer: c, tickWhile: tickWhile,
		following: batching.NewRounds((&follower{replica: r, peers: c.cfg.Peers}).ask),
		ticking:   batching.NewRounds((&follower{replica: r, peers: c.cfg.Peers}).ask),
	}
}

// ReadIndex returns the leader's log time (ms) once the replica has applied all that was
// acknowledged before. Without a leader it waits until ctx ends.
func (rd *Reader) ReadIndex(ctx context.Context) (now int64, err error) {
	p, err := rd.reach(ctx, rd.readIndex)
	if err != nil {
		return 0, err
	}
	return p.now + rd.replica.Skipped(), nil
}

// Advance returns once the replica has passed its deadlines up to a time that ReadIndex has returned. If there
// is a new leader whose clock is behind that time, its own counts.
func (rd *Reader) Advance(ctx context.Context, now int64) error {
	r := rd.replica
	now -= r.Skipped()
	if !r.ReadNeedsTick(now) {
		return nil
	}
	_, err := rd.reach(ctx, func(ctx context.Context) (point, error) {
		if r.ServingTerm() == 0 {
			return await(ctx, func(done callback) { rd.ticking.Add(waiter{now, done}, 0) })
		}
		return await(ctx, func(done callback) {
			rd.tick(now, func(err error) { done(point{}, err) })
		})
	})
	return err
}

// reach calls get until it returns a point, and waits until the replica has applied that.
func (rd *Reader) reach(ctx context.Context, get func(context.Context) (point, error)) (point, error) {
	for r := rd.replica; !r.Closed(); {
		serving := r.Serving.Next()
		p, err := get(ctx)
		if err == nil && r.Applied() < p.index {
			if lag, ok := ctx.Value(maxLagKey{}).(time.Duration); ok {
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, lag)
				defer cancel()
			}
		}
		if err == nil && rd.awaitApplied(ctx, p) && !r.Closed() {
			return p, nil
		}
		select {
		case <-serving:
		case <-time.After(cluster.RetryDelay):
		case <-ctx.Done():
			return point{}, cluster.ErrUnavailable
		}
	}
	return point{}, cluster.ErrUnavailable
}

func (rd *Reader) readIndex(ctx context.Context) (point, error) {
	if rd.replica.ServingTerm() == 0 {
		return await(ctx, func(done callback) { rd.following.Add(waiter{done: done}, closedLoop(ctx)) })
	}
	if p, ok := rd.withoutRound(witness{}); ok {
		return p, nil
	}
	return await(ctx, func(done callback) { rd.confirmer.rounds.Add(request{rd, done}, closedLoop(ctx)) })
}

// await starts a request, and waits for its answer until ctx ends.
func await(ctx context.Context, start func(callback)) (point, error) {
	type answer struct {
		point
		err error
	}
	answers := make(chan answer, 1)
	start(func(p point, err error) { answers <- answer{p, err} })
	select {
	case a := <-answers:
		return a.point, a.err
	case <-ctx.Done():
		return point{}, ctx.Err()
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
