package session

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"coordd/commands/core"
	"coordd/frontend/session/internal/routing"
	"coordd/frontend/session/internal/scripts"
	"coordd/frontend/shard"
	"coordd/ring"
)

// backend is what the executors of a node share. It is safe for concurrent use.
type backend struct {
	node     *Node
	routes   *routing.Node
	requests timeouts                            // the request timeout
	reads    timeouts                            // the first attempt at a read confirmation
	readOnly timeouts                            // the same after READONLY
	bulk     [ring.MaxGroups]*semaphore.Weighted // see bulkBytes
	scripts  scripts.Copier

	remoteMarks remoteMarks
	noOps       noOps
	copies      localCopies

	raised [ring.MaxGroups]shard.GroupVersion

	acknowledged atomic.Uint64 // successful proposals
	caughtUp     atomic.Uint64 // how many of them catchUp has waited for
}

func newBackend(node *Node, routes *routing.Node) *backend {
	b := &backend{
		node:     node,
		routes:   routes,
		requests: timeouts{after: node.RequestTimeout, looping: node.Replication.Looping},
		reads:    timeouts{after: min(firstReadAttempt, node.RequestTimeout), looping: node.Replication.Looping},
		readOnly: timeouts{after: min(core.StaleAfter, node.RequestTimeout), looping: node.Replication.Looping},
		noOps:    noOps{node: node, routes: routes, timeouts: timeouts{after: node.RequestTimeout / 4, looping: node.Replication.Looping}},
	}
	for g := range b.bulk {
		b.bulk[g] = semaphore.NewWeighted(bulkInFlight)
	}
	return b
}

// catchUp waits for this node to apply the writes that it has acknowledged, for commands that
// read its state outside the read path. After a timeout it does not wait for the same writes again.
func (b *backend) catchUp() {
	const timeout = 250 * time.Millisecond // INFO and PING must work without a leader
	acknowledged := b.acknowledged.Load()
	if b.caughtUp.Load() >= acknowledged {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var reads sync.WaitGroup
	for groups := b.routes.Current().Active; groups != 0; groups &= groups - 1 {
		g := b.routes.Cluster.Group(routing.Lowest(groups))
		reads.Go(func() { _, _ = g.ReadIndex(ctx) }) // a stale reply is better than none
	}
	reads.Wait()
	b.caughtUp.Store(acknowledged) // a lost update only costs another wait
}

// firstReadAttempt is how long a read waits before the session checks that its client is still
// connected, which costs a goroutine. The read then starts over, so this exceeds any ordinary round trip.
const firstReadAttempt = 500 * time.Millisecond

// firstRead returns the context for the first attempt at a read confirmation. After READONLY it is the only one.
func (b *backend) firstRead(readOnly, looping bool) context.Context {
	if readOnly {
		return b.readOnly.begin(time.Now(), looping)
	}
	return b.reads.begin(time.Now(), looping)
}

// timeouts makes contexts with a fixed timeout. Requests that begin at about the same time share
// one, because a timer costs as much as a read.
type timeouts struct {
	after   time.Duration
	looping func(context.Context) context.Context // Replication.Looping
	current atomic.Pointer[sharedContext]
}

type sharedContext struct {
	plain, looping context.Context
	until          time.Time // for requests that begin before
}

// earlyFraction is the inverse of the part of its timeout by which a context may end early.
const earlyFraction = 16

// begin returns the context for a request. looping marks its reads as those of a closed-loop client.
func (t *timeouts) begin(now time.Time, looping bool) context.Context {
	s := t.current.Load()
	if s == nil || now.After(s.until) {
		ctx, cancel := context.WithCancel(context.Background())
		time.AfterFunc(t.after, cancel)
		s = &sharedContext{ctx, t.looping(ctx), now.Add(t.after / earlyFraction)}
		t.current.Store(s)
	}
	if looping {
		return s.looping
	}
	return s.plain
}

// closedLoop detects a client that sends its next request as soon as it has a reply.
type closedLoop struct {
	answered time.Time // the last reply
	turns    int       // recent requests that followed a reply at once
}

const (
	loopGap   = 5 * time.Millisecond // allows for scheduling delays on a busy machine
	loopTurns = 4
)

func (l *closedLoop) request(now time.Time) {
	if now.Sub(l.answered) > loopGap {
		l.turns = max(0, l.turns-loopTurns)
	} else {
		l.turns = min(l.turns+1, 3*loopTurns) // a long loop survives two slow turns
	}
}

func (l *closedLoop) on() bool { return l.turns >= loopTurns }
