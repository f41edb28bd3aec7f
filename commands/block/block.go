package block

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/resp"
)

// Log is the log of one group, as session.Log.
type Log interface {
	Propose(ctx context.Context, cmds [][]byte) (replies [][]byte, err error)
	Read(ctx context.Context) (nowMillis int64, err error)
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
	// RequestTimeout bounds the time until a client waits, as it bounds any
	// write, and each of the two questions to the log by which waiting ends. Waiting
	// itself has no bound but the client's own.
	RequestTimeout time.Duration
	// Unavailable is the error by which a Log says that nothing was changed.
	Unavailable error
}

// Blocker implements session.Blocker. It is made before the table, since its
// rows are among it, and can do nothing until Start.
type Blocker struct {
	table  func() *commands.Table
	node   Node
	groups atomic.Pointer[[]*group] // nil until Start
	closed chan struct{}

	mu       sync.Mutex // guards sleeping
	sleeping map[uint64]*sleeper
}

// New makes a Blocker; table returns the table that its rows will be part of.
func New(table func() *commands.Table) *Blocker {
	return &Blocker{table: table, closed: make(chan struct{}), sleeping: map[uint64]*sleeper{}}
}

// Start lets clients wait. Before it come Wake and Observe of every engine.
func (b *Blocker) Start(n Node) {
	b.node = n
	groups := make([]*group, len(n.Groups))
	for i := range groups {
		groups[i] = newGroup(n.ID, n.Start, n.Groups[i])
		groups[i].Engine.SetWatcher(groups[i].readers)
	}
	b.groups.Store(&groups)
	for _, g := range groups {
		go g.run()
	}
}

// closeGrace is how long Close waits for the log to hear that nobody waits here
// any more. If it does not, others will find out.
const closeGrace = 500 * time.Millisecond

// Close ends all waiting. Clients that are still connected learn that their outcome
// is not known: what they were served may be in the log.
func (b *Blocker) Close() {
	close(b.closed)
	groups := b.groups.Load()
	if groups == nil {
		return
	}
	for _, g := range *groups {
		g.close()
	}
	for _, g := range *groups {
		<-g.ended
	}
}

// Blocks implements session.Blocker.
func (b *Blocker) Blocks(spec *commands.Spec, args []string) bool {
	_, waits := commands.BlockTimeout(spec, args)
	return waits
}

// Block implements session.Blocker.
func (b *Blocker) Block(c *commands.Client, group, db int, spec *commands.Spec, args []string, gone func() <-chan struct{}, again func()) (resp.Reply, error) {
	return b.BlockNotify(c, group, db, spec, args, gone, again, func() {})
}

// BlockNotify is Block, and calls queued at least once before it waits. Writes that this
// node proposes from then on are applied after the client has blocked.
func (b *Blocker) BlockNotify(c *commands.Client, group, db int, spec *commands.Spec, args []string, gone func() <-chan struct{}, again, queued func()) (resp.Reply, error) {
	g := (*b.groups.Load())[group]
	signed, args := args, commands.Unsigned(args) // whenever it is served, what it takes is its client's doing
	limit, _ := commands.BlockTimeout(spec, args)
	began := time.Now()
	if spec.Flags&commands.Write == 0 {
		return b.watch(c, g, db, spec, args, limit, gone, again, queued)
	}
	ctx, cancel := context.WithTimeout(context.Background(), b.node.RequestTimeout)
	defer cancel()
	w, reply, err := g.enroll(ctx, db, signed, queued)
	if w == nil {
		return reply, err
	}
	s := b.fallAsleep(c, spec, args, limit, began)
	defer b.wakeUp(c, s)
	if claimable := commands.ClaimProbe(spec, args); claimable != nil {
		go b.pollIdleEntries(g, w, claimable, s.awake)
	}
	return b.await(g, w, s, gone)
}

// await returns the outcome of an enrolled client. The client counts as blocked until
// the log has removed it, even if it has disconnected.
func (b *Blocker) await(g *group, w *local, s *sleeper, gone func() <-chan struct{}) (resp.Reply, error) {
	why := s.sleep(w.done, gone)
	ended := why
	// A connected client keeps what was popped for it before its wait ended.
	if why == timedOut || (why == unblocked || why == unblockedWithError) && g.hasV2() {
		g.late(w)
		s.setAlarm(b.node.RequestTimeout)
		if ended = s.sleep(w.done, gone); why == timedOut {
			why = ended
		}
	}
	if ended != answered {
		g.leave(w)
		select { // it may have been served before the log heard that it has left
		case <-w.done:
		case <-b.closed:
		case <-time.After(b.node.RequestTimeout): // this node may be cut off
		}
		if ended == left {
			return resp.Reply{}, errLeft
		}
	}
	switch served, heard := g.outcome(w); {
	case served:
		s.served = true
		return w.reply, nil
	case !heard:
		return resp.Reply{}, errLeft
	case why == timedOut: // the log did not say in time that there was nothing, and there may have been something
		return resp.Reply{}, b.node.Unavailable
	}
	return b.nothing(s, why), nil
}

// errLeft is for a client that cannot be told what became of its command: it has
// gone itself, or its node ends or is cut off.
var errLeft = errors.New("block: nobody waits any more for what the log says")

// nothing is the reply of a client that waited in vain.
func (b *Blocker) nothing(s *sleeper, why cause) resp.Reply {
	switch why {
	case unblockedWithError:
		return resp.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK")
	case forbidden:
		return resp.Error(s.refusal)
	case left: // of those who read: their time is not over, so nil would be wrong
		return resp.Error("UNBLOCKED force unblock from blocking operation, this node ends; ask another one")
	}
	switch classOf(b.table(), s.spec, s.args) {
	case lockClass, ownClass:
		return resp.Null
	}
	return resp.NullArray // also where the attempt answers null, as in Redis
}

// seed feeds the random choices of a read, as a session's reads have them.
func seed() uint64 { return rand.Uint64() }
