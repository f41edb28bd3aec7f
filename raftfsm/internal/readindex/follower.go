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

// question is a request for a read index.
type question struct {
	term uint64 // see reportedTerm
	tick bool   // the index must cover the deadlines up to the leader's time
}

func (q question) encode(group uint32) []byte {
	var tick uint64
	if q.tick {
		tick = 1
	}
	return varint.AppendUints(rpc.GroupBody(group), q.term, tick)
}

// parseQuestion takes a body that starts with a group. Releases up to 0.5.0 send nothing else.
func parseQuestion(body []byte) question {
	r := varint.Reader{Rest: body[4:]}
	q := question{term: r.Uint(), tick: r.Uint() != 0}
	if r.Err != nil {
		return question{tick: true}
	}
	return q
}

// follower asks the leader for read indexes.
type follower struct {
	replica *replica.Replica
	peers   rpc.Client
	tick    bool // see question

	mu      sync.Mutex // guards timeout
	timeout rpc.AdaptiveTimeout
}

// ask starts a round. That fails after a timeout, or when another node becomes the leader.
func (f *follower) ask(waiting []callback, finished func()) {
	r := f.replica
	c := &leaderCall{follower: f, leader: r.Leader(), began: time.Now(), waiting: waiting, finished: finished}
	if c.leader.ID == "" || c.leader.ID == r.Env.NodeID {
		c.end(point{}, cluster.ErrNotLeader)
		return
	}
	slow := time.AfterFunc(cluster.PollInterval, c.watch)
	q := question{term: reportedTerm(r), tick: f.tick}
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
	waiting  []callback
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
	for _, done := range c.waiting {
		done(p, err)
	}
}
