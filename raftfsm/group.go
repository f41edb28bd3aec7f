package raftfsm

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/longlock"
	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/internal/transport"
	"coordd/raftfsm/peer"
)

// Group is one Raft group as this node takes part in it. Safe for many goroutines.
type Group struct {
	ID uint32

	node   *Node
	raft   *raft.Raft
	trans  *transport.Transport
	direct *peer.Caller // for the transport's large requests
	logs   *storage.Log
	snaps  *storage.SnapshotStore
	fsm    *fsm
	clock  clock
	route  *Route
	stats  groupStats

	replayEnd   uint64 // the last index of the log when the replica was opened
	pipelining  pipelining
	pause       appendPause
	backoff     electionBackoff // used by steer only
	campaigning atomic.Bool     // see replaceCrashedLeader

	ready     atomic.Uint64 // the term in which this node leads and may serve; 0: it may not
	deadline  chan struct{} // capacity 1: the machine's next deadline may have changed
	wantSnap  chan struct{} // capacity 1: enough was applied for a snapshot
	kick      chan struct{} // capacity 1: look at raft's state again
	committed chan struct{} // capacity 1: entries were applied that followers may not know to be committed
	notices   chan readMark // capacity 1: what the leader has said to be committed
	surveyed  chan struct{} // capacity 1: the node has a new survey
	closed    chan struct{} // ends the group's goroutines
	running   sync.WaitGroup
	lastCheck atomic.Pointer[Checkpoint]
	questions *rounds[func(readMark, error)] // a follower's reads, which the leader confirms
	answers   allowance                      // of the leader, in these rounds

	standby   atomic.Bool // see standby.go
	abstains  atomic.Bool // likewise
	floor     uint64      // the log index at which it stops abstaining
	retiring  atomic.Bool // see retire
	reloading sync.Mutex  // held while raft's settings are changed

	lease   lease
	ticking longlock.Mutex // held while a tick is in flight

	stopOnce    sync.Once
	raftStopped raft.Future // set by stop

	mu       sync.Mutex              // guards all below
	proposer *proposer               // not nil while ready
	origins  map[string]*peer.Frames // streams from nodes that forward to us
	starting bool                    // a start entry is on its way
}

// steerInterval is how often a group looks at raft's state without being told:
// observations can be dropped, and a flap of leadership must not be missed.
const steerInterval = 50 * time.Millisecond

// resendAge is how long an answer may be overdue before commands are sent again.
const resendAge = 2 * time.Second

func (g *Group) run() {
	changes := make(chan raft.Observation, 16)
	watch := raft.NewObserver(changes, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.LeaderObservation, raft.RaftState:
			g.stats.count(o)
			return true
		}
		return false
	})
	g.raft.RegisterObserver(watch)
	g.goFunc(func() {
		defer g.raft.DeregisterObserver(watch)
		g.steer(changes)
	})
	g.goFunc(func() { g.trans.Serve(g.raft) })
	g.goFunc(g.standAlone)
	g.goFunc(g.keepTime)
	g.goFunc(g.followSurveys)
	g.goFunc(g.keepSnapshots)
	g.goFunc(g.keepNotified)
	g.goFunc(g.takeNotices)
	g.goFunc(g.keepMembers)
}

func (g *Group) goFunc(f func()) {
	g.running.Add(1)
	go func() {
		defer g.running.Done()
		f()
	}()
}

// steer keeps the outbox turned to the leader, and this node ready to serve
// when it is the leader itself.
func (g *Group) steer(changes <-chan raft.Observation) {
	t := time.NewTimer(steerInterval)
	defer t.Stop()
	for {
		g.look()
		select {
		case <-changes:
		case <-g.kick:
		case <-t.C:
			t.Reset(g.node.idle.pollDelay(g.ID, steerInterval))
			g.route.resendOverdue()
		case <-g.closed:
			g.stepDown()
			return
		}
	}
}

func (g *Group) look() {
	g.updateStandby()
	g.adjustTimeouts()
	g.replaceCrashedLeader()
	leads, term := g.raft.State() == raft.Leader, g.raft.CurrentTerm()
	if r := g.ready.Load(); r != 0 && (!leads || r != term) {
		g.stepDown()
	}
	if leads {
		if g.ready.Load() == 0 {
			g.begin(term)
		}
		return
	}
	g.route.follow(g.route.leader())
}

// begin commits the first entry of a term that this node leads. Once it is
// applied, everything of earlier terms is too, and the node may serve.
func (g *Group) begin(term uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.starting || g.ready.Load() != 0 { // it may have begun since look has looked
		return
	}
	g.starting = true
	g.route.follow(Member{})
	g.goFunc(func() {
		if g.trans.Backlogged() {
			g.yieldToReadyVoter()
		}
		g.trans.AllowCommits(term)
		err := g.startTerm()
		if err != nil {
			select {
			case <-time.After(20 * time.Millisecond):
			case <-g.closed:
			}
		}
		g.begun(term, err == nil)
	})
}

func (g *Group) begun(term uint64, ok bool) {
	defer g.lookAgain()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.starting = false
	// Terms only grow: if it is still the same one, the entry is of this term.
	if !ok || g.raft.CurrentTerm() != term || g.raft.State() != raft.Leader || g.isClosed() {
		return
	}
	var p *proposer
	p = newProposer(g.raft, g.clock.now, func() { g.lost(p) })
	p.stats, p.pipelining, p.pause, p.flush = &g.stats, &g.pipelining, &g.pause, g.logs.Flush
	g.standby.Store(false)
	g.proposer = p
	g.ready.Store(term)
	g.goFunc(p.run)
	g.route.lead(p)
	poke(g.deadline) // of the leader before
}

// lookAgain asks steer to look again.
func (g *Group) lookAgain() {
	select {
	case g.kick <- struct{}{}:
	default:
	}
}

func (g *Group) isClosed() bool {
	select {
	case <-g.closed:
		return true
	default:
		return false
	}
}

// lost ends the service of a proposer whose entry was refused. If this node
// still leads, it begins anew, and all origins send again in their order.
func (g *Group) lost(p *proposer) {
	g.mu.Lock()
	current := g.proposer == p
	g.mu.Unlock()
	if current {
		g.stepDown()
	}
	g.lookAgain()
}

func (g *Group) stepDown() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.ready.Store(0)
	if g.proposer == nil {
		return
	}
	g.proposer.end()
	g.proposer = nil
	g.route.lead(nil)
	for node, f := range g.origins {
		f.Close()
		delete(g.origins, node)
	}
}

// Propose sends commands to the group's leader, whoever that is, and waits
// until they are committed and applied: their replies come in order. Across
// changes of leader each is applied exactly once. When ctx ends before, the
// error is ErrUnavailable (nothing was applied) or ErrUnknownOutcome; it is
// ErrTooLarge, and nothing is applied, when one of them fits no entry. The bytes of
// cmds must not be changed afterwards.
func (g *Group) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	return g.route.Propose(ctx, cmds)
}

// ProposeNotify is Propose, and calls queued before it starts to wait. Nothing that this
// node proposes to the group from then on is applied before cmds, except a Renewal. queued
// is not called if the commands are refused at once.
func (g *Group) ProposeNotify(ctx context.Context, cmds [][]byte, queued func()) ([][]byte, error) {
	return g.route.ProposeNotify(ctx, cmds, queued)
}

// deliver takes replies from the state machine to the node that waits for them.
func (g *Group) deliver(origin string, start, first uint64, replies [][]byte) {
	if g.route == nil { // an offline replay
		return
	}
	if own := g.route.laneOf(origin); own != nil {
		g.checkOwn(own, start, first+uint64(len(replies)))
		own.outbox.resolve(start, first, replies)
		return
	}
	g.mu.Lock()
	f := g.origins[origin]
	g.mu.Unlock()
	if f != nil {
		sendReplies(f, start, first, replies)
	}
}

// checkOwn stops the node when the log has commands under this node's name, numbered up to next
// and of a start of it, that it has never sent. Its own would be taken for those.
func (g *Group) checkOwn(own *lane, start, next uint64) {
	if own.outbox.foreign(start, next) {
		g.node.fatal(g.node.outdated("the log of group %d contains commands from this node that are newer than this directory: "+
			"an old copy of the directory was restored, or another copy has run", g.ID))
	}
}

// afterApply runs on raft's goroutine after each batch of entries.
func (g *Group) afterApply() {
	if g.ready.Load() != 0 {
		poke(g.deadline)
		poke(g.committed)
	}
	if g.fsm.entries.Load() >= g.node.cfg.SnapshotEntries || g.fsm.bytes.Load() >= g.node.cfg.SnapshotBytes ||
		g.fsm.replayExceeds(g.node.cfg.SnapshotApplyTime) {
		poke(g.wantSnap)
	}
}

// afterRestore answers what the state restored from a snapshot had answered.
func (g *Group) afterRestore(ws windows) {
	if g.route != nil {
		for _, own := range []*lane{g.route.commands, g.route.renewals} {
			if w := ws[own.outbox.origin]; w != nil {
				g.checkOwn(own, w.start, w.next)
				own.outbox.resolve(w.start, w.acked, w.replies)
			}
		}
	}
	poke(g.deadline)
}

// poke fills a channel of capacity 1.
func poke(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// commit appends an entry without commands and waits until it is applied.
func (g *Group) commit(e entry) error {
	g.pause.wait()
	return g.await(g.raft.Apply(e.append(nil), 0))
}

// errNotLeader says that this node does not lead the group, or may not serve yet.
var errNotLeader = errors.New("not the leader of this group")
