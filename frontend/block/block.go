package block

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/shard"
)

// Node is where clients wait.
type Node struct {
	ID      string
	Start   uint64 // counts the node's starts; larger than any before
	Cluster shard.Cluster
	// RequestTimeout bounds the first attempt, and each of the two log requests that end a wait.
	// The wait itself has only the client's timeout.
	RequestTimeout time.Duration
	// Unavailable is the error by which a group says that nothing was changed.
	Unavailable error
	// IsMember, if set, reports whether a quorum confirms that the node has not been removed.
	IsMember func(context.Context) bool
}

// Blocker runs the blocking commands of a node. It is made before the command table, which has its
// rows, and can do nothing until Start.
type Blocker struct {
	table  func() *commands.Table
	node   Node
	closed chan struct{}
	last   atomic.Uint64 // the last client number, which is unique across groups

	ctx     context.Context // ends the requests to the logs
	cancel  context.CancelFunc
	running sync.WaitGroup // goroutines that end with ctx

	groups   atomic.Pointer[[]*group] // nil until Start
	groupsMu sync.Mutex               // held to add groups; taken after clientsMu
	touches  touches
	attempts attempts

	clientsMu sync.Mutex // guards the next three
	clients   map[uint64]*enrollment
	parked    []*enrollment // with parked requests and no pending ones
	closing   bool

	mu       sync.Mutex // guards sleeping
	sleeping map[uint64]*sleeper
}

// New makes a Blocker; table returns the table that its rows will be part of.
func New(table func() *commands.Table) *Blocker {
	b := &Blocker{table: table, closed: make(chan struct{}), clients: map[uint64]*enrollment{}, sleeping: map[uint64]*sleeper{}}
	b.ctx, b.cancel = context.WithCancel(context.Background())
	return b
}

// Start lets clients wait. Before it come Wake and Observe of every engine.
func (b *Blocker) Start(n Node) {
	b.node = n
	b.addGroups(n.Cluster.Map().Groups)
	b.running.Go(b.followMap)
}

// closeGrace is how long Close waits for the logs to remove this node's clients. After that the leaders do.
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
		w.group.wake.Notify()
	}
	if len(b.clients) == 0 {
		b.cancel()
	}
}

// Blocks implements session.Waiters.
func (b *Blocker) Blocks(spec *core.Spec, args []string) bool {
	_, waits := commands.BlockTimeout(spec, args)
	return waits
}
