package block

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/shard"
	"coordd/internal/submit"
	"coordd/resp"
)

// Log is the log of one group, as in shard.Group.
type Log interface {
	Propose(ctx context.Context, cmds [][]byte) (replies [][]byte, err error)
	Read(ctx context.Context) (nowMillis int64, err error)
}

// notifyingLog adds ProposeNotify to a Log.
type notifyingLog struct{ Log }

// ProposeNotify calls queued once cmds have their position or, if the log cannot tell, just before.
func (l notifyingLog) ProposeNotify(ctx context.Context, cmds [][]byte, queued func()) ([][]byte, error) {
	if log, ok := l.Log.(interface {
		ProposeNotify(ctx context.Context, cmds [][]byte, queued func()) ([][]byte, error)
	}); ok {
		return log.ProposeNotify(ctx, cmds, queued)
	}
	queued()
	return l.Propose(ctx, cmds)
}

// Group is one group of keys.
type Group struct {
	Log    Log
	Engine *commands.Engine
}

// Node is where clients wait.
type Node struct {
	ID     string
	Start  uint64 // counts the node's starts; larger than any before
	Groups []Group
	// Cluster, if set, replaces Groups. If it has a method AdmitsBlocked() bool, that is asked for
	// each client that has begun to wait, and false ends its wait with an OOM error. The server's has none.
	Cluster shard.Cluster
	// RequestTimeout bounds the time until a client waits, as it bounds any
	// write, and each of the two questions to the log by which waiting ends. Waiting
	// itself has no bound but the client's own.
	RequestTimeout time.Duration
	// Unavailable is the error by which a Log says that nothing was changed.
	Unavailable error
	// Renewal, if set, marks the context of a proposal that may renew a lock.
	Renewal func(context.Context) context.Context
}

// Blocker implements session.Waiters. It is made before the table, since its
// rows are among it, and can do nothing until Start.
type Blocker struct {
	table   func() *commands.Table
	node    Node
	closed  chan struct{}
	dropped chan struct{} // closed by DisconnectAll
	last    atomic.Uint64 // the last client number, which is unique across groups

	ctx     context.Context // ends when nothing can be told any more
	cancel  context.CancelFunc
	running sync.WaitGroup // goroutines that end with ctx

	groups   atomic.Pointer[[]*group] // nil until Start
	groupsMu sync.Mutex               // held to add groups; taken after clientsMu
	touches  touches
	attempts attempts

	clientsMu sync.Mutex // guards the next three
	clients   map[uint64]*local
	parked    []*local // with parked requests and no pending ones
	closing   bool

	mu       sync.Mutex // guards sleeping
	sleeping map[uint64]*sleeper
}

// New makes a Blocker; table returns the table that its rows will be part of.
func New(table func() *commands.Table) *Blocker {
	b := &Blocker{table: table, closed: make(chan struct{}), dropped: make(chan struct{}), clients: map[uint64]*local{}, sleeping: map[uint64]*sleeper{}}
	b.ctx, b.cancel = context.WithCancel(context.Background())
	return b
}

// Start lets clients wait. Before it come Wake and Observe of every engine.
func (b *Blocker) Start(n Node) {
	if n.Cluster == nil {
		groups := make([]shard.Group, len(n.Groups))
		for i, g := range n.Groups {
			groups[i] = shard.Local(notifyingLog{g.Log}, g.Engine)
		}
		n.Cluster = shard.Fixed(groups, nil) // the caller of Block names the group
	}
	b.node = n
	b.addGroups(n.Cluster.Map().Groups)
	b.running.Go(b.followMap)
}

// DisconnectAll closes the connection of every client that is blocked, now or later. A client
// either gets its reply or takes nothing. Call it at most once.
func (b *Blocker) DisconnectAll() { close(b.dropped) }

// closeGrace is how long Close waits for the log to hear that nobody waits here
// any more. If it does not, others will find out.
const closeGrace = 500 * time.Millisecond

// Close ends all waiting. Clients that are still connected learn that their outcome
// is not known: what they were served may be in the log.
func (b *Blocker) Close() {
	close(b.closed)
	defer time.AfterFunc(closeGrace, b.cancel).Stop()
	b.leaveAll()
	<-b.ctx.Done()
	b.addGroups(0) // waits for a call that may still start a goroutine
	b.running.Wait()
}

// leaveAll ends ctx once no group has a record of this node's clients.
func (b *Blocker) leaveAll() {
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	b.closing = true
	for _, w := range b.clients {
		b.startLeaving(w)
		w.group.poke()
	}
	if len(b.clients) == 0 {
		b.cancel()
	}
}

// Blocks implements session.Waiters.
func (b *Blocker) Blocks(spec *commands.Spec, args []string) bool {
	_, waits := commands.BlockTimeout(spec, args)
	return waits
}

// Block is BlockNotify without the notification.
func (b *Blocker) Block(c *commands.Client, group, db int, spec *commands.Spec, args []string, gone func() <-chan struct{}, again func()) (resp.Reply, error) {
	return b.BlockNotify(c, group, db, spec, args, gone, again, func() {})
}

// BlockNotify is Block, and calls queued at least once before it waits. Writes that this
// node proposes from then on are applied after the client has blocked.
//
// Both reply commands.WrongGroup if the group refuses the first attempt. A client that
// has blocked follows its keys to other groups.
func (b *Blocker) BlockNotify(c *commands.Client, group, db int, spec *commands.Spec, args []string, gone func() <-chan struct{}, again, queued func()) (resp.Reply, error) {
	return b.BlockAcross(c, group, db, spec, args, gone, again, queued, nil)
}

// tryFunc runs a command without wrappers on all its keys at once. last says that the client's time is over.
type tryFunc = func(args []string, last bool) (resp.Reply, error)

// BlockAcross is BlockNotify for a command whose keys may be in several groups, now or after a move.
func (b *Blocker) BlockAcross(c *commands.Client, group, db int, spec *commands.Spec, args []string,
	gone func() <-chan struct{}, again, queued func(), try tryFunc,
) (resp.Reply, error) {
	g := b.group(group)
	signed, args := args, commands.DecodeRequest(args).Leased // whenever it is served, what it takes is its client's doing
	limit, _ := commands.BlockTimeout(spec, args)
	began := time.Now()
	if try != nil && b.groupOf(b.node.Cluster.Map(), args) == nil {
		if refusal := b.checkOptions(spec, args); refusal.IsError() {
			return refusal, nil
		}
		if spec.Flags&commands.Write == 0 {
			var err error
			if signed, err = pinnedAcross(spec, args, try); err != nil {
				return resp.Reply{}, err
			}
		}
		queued()
		s := b.fallAsleep(c, spec, signed, limit, began)
		defer b.wakeUp(c, s)
		s.try, s.again = try, again
		return (&displacedClient{b: b, s: s, db: db, args: signed, gone: gone, first: true}).await(answered)
	}
	if spec.Flags&commands.Write == 0 {
		if local := g.currentReplica(); local != nil {
			return b.watch(c, g, local, db, spec, args, gone, again, queued)
		}
		signed = args
	}
	ctx, cancel := context.WithTimeout(context.Background(), b.node.RequestTimeout)
	defer cancel()
	w, reply, err := b.enroll(ctx, g, db, signed, submit.Options{Renewal: mayRenew(spec, signed)}, queued)
	if w == nil {
		return reply, err
	}
	s := b.fallAsleep(c, spec, signed, limit, began)
	defer b.wakeUp(c, s)
	s.try = try
	if reply, err = b.await(g, w, s, gone); isDisplaced(reply) {
		return b.awaitDisplaced(s, db, w.args, gone)
	}
	return reply, err
}

// mayRenew reports whether a command may be a renewal, and is small enough to pass other writes.
func mayRenew(spec *commands.Spec, args []string) bool {
	room := 16 << 10
	for _, arg := range args {
		room -= len(arg)
	}
	return commands.ClassOf(spec) == commands.RenewalBatch && room >= 0
}

// await returns the outcome of a client that enrolled in g, or displaced if it must go
// on waiting without its record. The client counts as blocked until the log has removed
// it, even if it has disconnected.
func (b *Blocker) await(g *group, w *local, s *sleeper, gone func() <-chan struct{}) (resp.Reply, error) {
	defer b.pollIdleEntries(g, w, s.spec)()
	first := s.sleep(w.done, gone)
	why, ended := first, first
	// A connected client keeps what was popped for it before its wait ended.
	if why == timedOut || (why == unblocked || why == unblockedWithError) && g.hasV2() {
		b.timeOut(w)
		s.setAlarm(b.node.RequestTimeout)
		if ended = s.sleep(w.done, gone); why == timedOut {
			why = ended
		}
	}
	if ended != answered {
		b.leave(w)
		select { // it may have been served before the log heard that it has left
		case <-w.done:
		case <-b.closed:
		case <-time.After(b.node.RequestTimeout): // this node may be cut off
		}
		if ended == left {
			return resp.Reply{}, errLeft
		}
	}
	switch served, heard := b.outcome(w); {
	case served && !isDisplaced(w.reply):
		s.served = true
		return w.reply, nil
	case !served && !heard:
		return resp.Reply{}, errLeft
	case why == timedOut: // the log did not say in time that there was nothing, and there may have been something
		return resp.Reply{}, b.node.Unavailable
	case first == answered:
		return displaced(), nil
	case served && why == answered: // it gets one more look at its keys
		s.setAlarm(0)
		return displaced(), nil
	}
	return b.nothing(s, why), nil
}

// errLeft is for a client that cannot be told what became of its command: it has
// gone itself, or its node ends or is cut off.
var errLeft = errors.New("block: the blocker is closed")

// nothing is the reply of a client that waited in vain.
func (b *Blocker) nothing(s *sleeper, why cause) resp.Reply {
	switch why {
	case unblockedWithError:
		return resp.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK")
	case forbidden:
		return resp.Error(s.refusal)
	case left: // of those who read: their time is not over, so nil would be wrong
		return resp.Error("UNBLOCKED force unblock from blocking operation, this node is shutting down; use another one")
	}
	return timeoutReply(b.table(), s.spec, s.args)
}

func timeoutReply(table *commands.Table, spec *commands.Spec, args []string) resp.Reply {
	switch classOf(table, spec, args) {
	case lockClass, ownClass:
		return resp.Null
	}
	return resp.NullArray // also where the attempt answers null, as in Redis
}

// seed feeds the random choices of a read, as a session's reads have them.
func seed() uint64 { return rand.Uint64() }
