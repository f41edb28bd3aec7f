package readindex

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"coordd/internal/varint"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/rpc"
)

// question is a request for a read index, or for a tick.
type question struct {
	term  uint64 // see reportedTerm
	until int64  // if not 0, a confirmed read needs the deadlines up to this log time to take effect
}

func (q question) encode(group uint32) []byte {
	return varint.AppendUints(rpc.GroupBody(group), q.term, uint64(q.until))
}

// parseQuestion takes a body that starts with a group.
func parseQuestion(body []byte) (question, error) {
	r := varint.Reader{Rest: body[4:]}
	q := question{term: r.Uint(), until: int64(r.Uint())}
	return q, r.Err
}

// waiter is a read that waits for the leader.
type waiter struct {
	until int64 // see question
	done  callback
}

// follower asks the leader either for read indexes or for ticks.
type follower struct {
	replica *replica.Replica
	peers   rpc.Client

	mu      sync.Mutex // guards timeout
	timeout rpc.AdaptiveTimeout
}

// ask starts a round. That fails after a timeout, or when another node becomes the leader.
func (f *follower) ask(waiting []waiter, finished func()) {
	r := f.replica
	c := &leaderCall{follower: f, leader: r.Leader(), began: time.Now(), waiting: waiting, finished: finished}
	if c.leader.ID == "" || c.leader.ID == r.Env.NodeID {
		c.end(point{}, cluster.ErrNotLeader)
		return
	}
	slow := time.AfterFunc(cluster.PollInterval, c.watch)
	q := question{term: reportedTerm(r)}
	for _, w := range waiting {
		q.until = max(q.until, w.until)
	}
	f.peers.Go(c.leader, rpc.ReadIndex, q.encode(r.ID), func(b []byte, err error) {
		slow.Stop()
		reply := varint.Reader{Rest: b}
		p := point{reply.Uint(), reply.Uint(), int64(reply.Uint())}
		c.end(p, cmp.Or(err, reply.Err))
	})
}

// leaderCall is one round of a follower.
type leaderCall struct {
	*follower
	leader   cluster.Member
	began    time.Time
	waiting  []waiter
	finished func()
	over     atomic.Bool
}

// watch returns when the call has ended, or ends it.
func (c *leaderCall) watch() {
	r := c.replica
	c.mu.Lock()
	timeout := c.timeout.Next()
	c.mu.Unlock()
	r.Env.Activity.Poll(r.Context, cluster.PollInterval, nil, func() bool {
		return !c.over.Load() && r.Leader().ID == c.leader.ID && time.Since(c.began) <= timeout
	})
	c.end(point{}, cluster.ErrNotLeader)
}

// end answers the waiting reads, unless that has happened.
func (c *leaderCall) end(p point, err error) {
	if c.over.Swap(true) {
		return
	}
	c.mu.Lock()
	c.timeout.Record(c.began)
	c.mu.Unlock()
	c.finished()
	for _, w := range c.waiting {
		w.done(p, err)
	}
}
