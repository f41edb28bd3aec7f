package lease

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	leasestate "coordd/commands/state/lease"
	"coordd/frontend/shard"
	"coordd/internal/submit"
	"coordd/internal/wait"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

const (
	retryDelay   = 50 * time.Millisecond
	confirmBatch = 4096
)

// FollowerConfig connects a Follower to its node. Groups are indexed from 0.
type FollowerConfig struct {
	Cluster shard.Cluster
	// Term returns the term in which this node leads a group, or 0.
	Term           func(group int) uint64
	RequestTimeout time.Duration
}

// Follower releases, in the groups that this node leads, the attachments of leases that have ended
// in another group.
type Follower struct {
	cfg        FollowerConfig
	leadership wait.Signal // see CheckLeadership

	mu     sync.Mutex // guards groups
	groups [ring.MaxGroups]*following
}

// following is the work for one group during one term. Follower.mu guards it.
type following struct {
	term     uint64
	missed   bool                // effects may have been lost, so all foreign leases are doubtful
	ended    []string            // to release
	revoked  []string            // likewise, but their members have not failed
	doubtful map[string]struct{} // to ask for at home
	asking   core.GroupSet       // homes with a question under way
	wake     wait.Signal
	retry    *time.Timer // runs after a failure
}

func (w *following) addEnded(ids []string) {
	if leasestate.AreRevoked(ids) {
		w.revoked = append(w.revoked, ids[:len(ids)-1]...)
	} else {
		w.ended = append(w.ended, ids...)
	}
}

// NewFollower returns a Follower that does nothing until Run.
func NewFollower(cfg FollowerConfig) *Follower {
	return &Follower{cfg: cfg, leadership: wait.NewSignal()}
}

// CheckLeadership makes Run look at once which groups this node leads. It does not block.
func (f *Follower) CheckLeadership() { f.leadership.Notify() }

// Effects takes the effects of every group.
func (f *Follower) Effects(group int, e *commands.Effects) {
	if e.Restored {
		f.tell(func(_ int, w *following) { w.missed = true })
	}
	for _, effect := range e.Emitted {
		switch effect := effect.(type) {
		case leasestate.Ended:
			f.tell(func(index int, w *following) {
				if index != group {
					w.addEnded(effect.IDs())
				}
			})
		case commands.SlotsChanged: // the leases of attachments that arrived may have ended on the way
			f.tell(func(index int, w *following) { w.missed = w.missed || index == group && effect.Gained.Len() > 0 })
		case store.ForeignLease:
			f.tell(func(index int, w *following) {
				if index == group {
					w.doubtful[effect.ID] = struct{}{}
				}
			})
		}
	}
}

// tell gives work to the groups that this node leads.
func (f *Follower) tell(add func(index int, w *following)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for index, w := range f.groups[:f.cfg.Cluster.Map().Groups] {
		if w != nil {
			add(index, w)
			w.wake.Notify()
		}
	}
}

// Run works until ctx ends.
func (f *Follower) Run(ctx context.Context) {
	var leaders sync.WaitGroup
	defer leaders.Wait()
	for ctx.Err() == nil {
		for index := range f.cfg.Cluster.Map().Groups {
			term := f.cfg.Term(index)
			f.mu.Lock()
			if w := f.groups[index]; w != nil && w.term != term {
				w.wake.Notify()
			} else if w == nil && term != 0 {
				w = &following{term: term, missed: true, doubtful: map[string]struct{}{}, wake: wait.NewSignal(), retry: time.NewTimer(retryDelay)}
				f.groups[index] = w
				leaders.Go(func() { f.lead(ctx, index, w) })
			}
			f.mu.Unlock()
		}
		select {
		case <-ctx.Done():
		case <-f.leadership:
		case <-time.After(wait.UntilTick(wait.Tick)):
		}
	}
}

// lead works for a group until the term or ctx ends.
func (f *Follower) lead(ctx context.Context, index int, w *following) {
	var questions sync.WaitGroup
	ctx, cancel := context.WithCancel(ctx)
	for g := f.cfg.Cluster.Group(index); ctx.Err() == nil && f.cfg.Term(index) == w.term; {
		f.mu.Lock()
		missed, ended, revoked := w.missed, w.ended, w.revoked
		w.missed, w.ended, w.revoked = false, nil, nil
		f.mu.Unlock()
		released := f.release(ctx, g, revoked, true) && f.release(ctx, g, ended, false)
		if !released || missed && !f.doubtAll(ctx, g, w) {
			f.mu.Lock()
			w.missed = true
			f.mu.Unlock()
			w.retry.Reset(retryDelay)
		}
		for home, ids := range f.nextQuestions(w) {
			questions.Go(func() { f.ask(ctx, home, ids, w) })
		}
		select {
		case <-ctx.Done():
		case <-w.retry.C:
		case <-w.wake:
		}
	}
	cancel()
	questions.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.groups[index] = nil
	f.CheckLeadership() // it may lead the next term too
}

// release ends the attachments that leases have in g, and reports whether it succeeded. One that the
// replica has not applied yet will make its lease doubtful.
func (f *Follower) release(ctx context.Context, g shard.Group, ids []string, revoked bool) bool {
	e := g.Engine()
	if e == nil {
		return false
	}
	for batch := range slices.Chunk(ids, leasestate.BatchSize) {
		present := leasestate.ParseIDs(peek(e, leasestate.PresentQuery(batch...)))
		if len(present) == 0 {
			continue
		}
		if revoked {
			present = leasestate.MarkRevoked(present)
		}
		ctx, cancel := context.WithTimeout(ctx, f.cfg.RequestTimeout)
		_, err := g.Submit(ctx, releaseCommand(present), submit.Options{Renewal: true}).Wait()
		cancel()
		if err != nil {
			return false
		}
	}
	return true
}

// doubtAll makes every foreign lease of g doubtful, and reports whether it succeeded.
func (f *Follower) doubtAll(ctx context.Context, g shard.Group, w *following) bool {
	for cursor := int64(0); ; {
		ctx, cancel := context.WithTimeout(ctx, f.cfg.RequestTimeout)
		page, err := view(ctx, g, leasestate.ForeignQuery(cursor))
		cancel()
		if err != nil || page.IsError() {
			return false
		}
		next, ids := leasestate.ParseForeign(page)
		f.mu.Lock()
		for _, id := range ids {
			w.doubtful[id] = struct{}{}
		}
		f.mu.Unlock()
		if cursor = next; cursor == 0 {
			return true
		}
	}
}

// nextQuestions takes the doubtful leases of each home that has no question under way, so that a
// home without a leader delays no other.
func (f *Follower) nextQuestions(w *following) map[int][]string {
	f.mu.Lock()
	defer f.mu.Unlock()
	m, byHome := f.cfg.Cluster.Map(), map[int][]string{}
	maps.DeleteFunc(w.doubtful, func(id string, _ struct{}) bool {
		home := m.Owner(ring.SlotOf(id))
		taken := !w.asking.Has(home) && len(byHome[home]) < confirmBatch
		if taken {
			byHome[home] = append(byHome[home], id)
		}
		return taken
	})
	for home := range byHome {
		w.asking |= 1 << home
	}
	return byHome
}

// ask sorts leases into those that exist, those that have ended, and those to ask for again.
func (f *Follower) ask(ctx context.Context, home int, ids []string, w *following) {
	ctx, cancel := context.WithTimeout(ctx, f.cfg.RequestTimeout)
	defer cancel()
	owners, err := viewOwners(ctx, f.cfg.Cluster.Group(home), ids)
	f.mu.Lock()
	defer f.mu.Unlock()
	w.asking &^= 1 << home
	answered := false
	for i, id := range ids {
		switch {
		case err != nil || owners[i].IsError():
			w.doubtful[id] = struct{}{}
			continue
		case leasestate.HasEnded(owners[i]):
			w.ended = append(w.ended, id)
		}
		answered = true
	}
	if answered {
		w.wake.Notify()
	} else {
		w.retry.Reset(retryDelay)
	}
}

func viewOwners(ctx context.Context, home shard.Group, ids []string) ([]resp.Reply, error) {
	cmds := make([][]byte, len(ids))
	for i, id := range ids {
		cmds[i] = core.EncodeCommand(nil, 0, leasestate.OwnerQuery(id))
	}
	return home.View(ctx, cmds)
}
