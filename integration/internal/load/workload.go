package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

const (
	clientsPerNode = 8
	dialPause      = 10 * time.Millisecond // between two looks for a node that is up
)

// A Workload is clients that work on all nodes at once.
type Workload struct {
	Board  *Board // what the clients have to put up with
	Clock  *Clock // and when time was wrong
	Layout Layout // and which of the manual's rules apply
	// GapDisconnects, if set before Join, counts how often a node has had to disconnect
	// subscribers. On a busy machine even a node without a fault can fall that far behind.
	GapDisconnects func(node int) int

	// These may be changed before Begin.
	Dialer       func(ctx context.Context, network, addr string) (net.Conn, error)
	ThinkTime    time.Duration // the most that a client waits between operations
	StaleReads   bool          // the reads of the kinds are sent, but not checked
	Evicts       bool          // any key may be evicted
	Pauses       bool          // a node may be under CLIENT PAUSE, which blocks its clients
	ShortHistory bool          // a watcher that pauses may fall behind the history of CHANGES
	PerNode      int           // clients that work on the kinds

	addrs  []string
	book   *book
	crews  []Crew
	seed   uint64
	start  time.Time
	stop   chan struct{}
	done   []atomic.Int64 // operations answered, per node
	nextID atomic.Int64   // client ids for the history
	held   gate           // read-locked during an operation, and locked by Hold
	rounds gate           // read-locked while a queue worker runs by itself, and locked by HoldRounds
	once   sync.Once      // closes stop
	wg     sync.WaitGroup
}

// Start puts some clients on each address, which work on keys of some kinds until
// Halt or Finish; without kinds, of all. What is kept of a failure goes to the
// artifacts of t.
func Start(t cluster.T, seed uint64, kinds []Kind, addrs ...string) *Workload {
	w := New(t, seed, kinds, addrs...)
	w.Begin()
	return w
}

// New is Start without the clients, which come with Begin. Until then the board can be
// told what they will have to put up with from the first moment on.
func New(t cluster.T, seed uint64, kinds []Kind, addrs ...string) *Workload {
	start, clock := time.Now(), &Clock{}
	clock.begin(start)
	if kinds == nil {
		kinds = Kinds(clock)
	}
	return &Workload{
		addrs: addrs, Board: newBoard(len(addrs)), Clock: clock, seed: seed,
		book:   newBook(sync.OnceValue(func() string { return cluster.Artifacts(t) }), kinds),
		Dialer: new(net.Dialer).DialContext, ThinkTime: 20 * time.Millisecond, PerNode: clientsPerNode,
		start: start, stop: make(chan struct{}), done: make([]atomic.Int64, len(addrs)),
	}
}

// Dial connects to a node with the Dialer.
func (w *Workload) Dial(addr string) (*cluster.Client, error) {
	return cluster.DialWith(w.Dialer, addr)
}

// ForShards adapts the workload, before Begin, to many nodes whose groups fail separately.
func (w *Workload) ForShards() { w.PerNode, w.book.concurrency = clientsPerNode/2, 3 }

// CheckWith has run call the linearizability checker, before Begin. In simulated time its time
// limit would never pass, so it has to be called elsewhere.
func (w *Workload) CheckWith(run func(check func())) { w.book.run = run }

// OnFault passes each fault to found at once.
func (w *Workload) OnFault(found func(report string)) { w.book.found = found }

// Begin has the clients begin, once.
func (w *Workload) Begin() {
	w.wg.Go(func() { w.Board.Stalls.Run(w.stop, stallTick, nil) })
	for i := range w.PerNode * len(w.addrs) {
		c := &worker{Workload: w, home: i % len(w.addrs), owner: fmt.Sprintf("owner-%d", i),
			rand: rand.New(rand.NewPCG(w.seed, uint64(i))), id: int(w.nextID.Add(1))}
		w.wg.Go(func() { c.run(c.operate) }) // ends when stop is closed
	}
}

// Halt stops the clients and waits until none has an operation in flight.
func (w *Workload) Halt() {
	w.once.Do(func() { close(w.stop) })
	w.wg.Wait()
}

// Finish stops the clients, judges what they saw, and tells.
func (w *Workload) Finish() Verdict {
	w.Halt()
	for _, c := range w.crews {
		w.book.count(c.name(), c.finish())
	}
	return Verdict{Faults: w.book.finish(), Judged: w.book.judged, Keys: w.book.made,
		Unknown: w.book.unknown.Load(), Refused: w.book.refused.Load(), Undecided: w.book.undecided.Load()}
}

// Keep writes to files what the clients saw last, and tells the folder. It is for who has
// found something that no history shows, after Finish.
func (w *Workload) Keep() (dir string) {
	w.book.keepLast()
	for _, c := range w.crews {
		c.keepLast()
	}
	return w.book.artifacts()
}

// A Verdict is what came of a workload.
type Verdict struct {
	Faults []string       // what was wrong, in the order found
	Judged map[string]int // operations, by the name of their kind
	Keys   int            // that were worked on

	Unknown   int64 // operations of which nothing can be known
	Refused   int64 // operations that changed nothing, by their answer
	Undecided int64 // histories that there was no time to judge; their operations are not in Judged
}

// Hold lets no client begin an operation, and returns when none is in flight.
// Release must follow.
func (w *Workload) Hold() { w.held.Lock() }

// Release lets the clients go on.
func (w *Workload) Release() { w.held.Unlock() }

// HoldRounds returns when the queue workers have stopped, which go on writing during Hold. Call it before that,
// and not during a fault.
func (w *Workload) HoldRounds() (release func()) {
	w.rounds.Lock()
	return w.rounds.Unlock
}

// Fault notes a broken promise that somebody else has seen.
func (w *Workload) Fault(format string, args ...any) { w.book.fault(format, args...) }

// Faults returns what was found wrong so far.
func (w *Workload) Faults() []string {
	w.book.mu.Lock()
	defer w.book.mu.Unlock()
	return slices.Clone(w.book.faults)
}

// Failed tells whether anything was found wrong so far.
func (w *Workload) Failed() bool { return w.book.failed() }

// Done counts the operations that a node (counted from 0) has answered so far.
func (w *Workload) Done(node int) int64 { return w.done[node].Load() }
