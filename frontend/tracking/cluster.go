package tracking

import (
	"context"
	"sync"
	"time"

	"coordd/commands"
	"coordd/frontend/shard"
	"coordd/internal/wait"
)

// A node without a replica of a group is sent the changed keys only while it has clients
// that track. Whenever a change may have been missed, all caches are flushed.

const (
	groupWait  = time.Second // that a client waits for a group it may not need
	retryAfter = 100 * time.Millisecond
)

// feed is the request for the changed keys of all groups. Tracker.mu guards it.
type feed struct {
	ctx     context.Context // ends with the last client
	stop    context.CancelFunc
	started chan struct{} // closed when the first groups have confirmed, or after groupWait
	clients int           // that track or are about to
	groups  int           // that have been asked
	// unconfirmed has the groups that may not send keys yet, and for each whether a client
	// may have cached one of them.
	unconfirmed map[int]bool
}

// joinFeed returns when a client that starts to track can rely on the feed.
func (t *Tracker) joinFeed() {
	if t.cfg.Cluster == nil {
		return
	}
	t.mu.Lock()
	if t.feed == nil {
		t.feed = &feed{started: make(chan struct{}), unconfirmed: map[int]bool{}}
		t.feed.ctx, t.feed.stop = context.WithCancel(context.Background())
		go t.runFeed(t.feed)
	}
	f := t.feed
	f.clients++
	t.mu.Unlock()
	<-f.started
}

// leaveFeed undoes joinFeed; mu is held.
func (t *Tracker) leaveFeed() {
	if f := t.feed; f != nil {
		if f.clients--; f.clients == 0 {
			f.stop()
			t.feed = nil
		}
	}
}

// runFeed asks every group, also those created later, until the feed is stopped.
func (t *Tracker) runFeed(f *feed) {
	m := t.cfg.Cluster.Map()
	select {
	case <-t.askNewGroups(f, m):
	case <-time.After(groupWait):
	}
	close(f.started)
	for {
		select {
		case <-m.Replaced:
			m = t.cfg.Cluster.Map()
			t.askNewGroups(f, m)
		case <-f.ctx.Done():
			return
		}
	}
}

// askNewGroups returns a channel that is closed when those with slots have confirmed.
func (t *Tracker) askNewGroups(f *feed, m *shard.Map) <-chan struct{} {
	var confirming sync.WaitGroup
	for f.groups < m.Groups { // only this goroutine writes f.groups
		index, owns := f.groups, m.Ring.SlotsOf(f.groups+1).Len() > 0
		t.mu.Lock()
		f.unconfirmed[index] = f.unconfirmed[index] || owns
		f.groups++
		t.mu.Unlock()
		if owns {
			confirming.Go(func() { t.ask(f, index) })
		} else {
			go t.ask(f, index)
		}
	}
	confirmed := make(chan struct{})
	go func() {
		confirming.Wait()
		close(confirmed)
	}()
	return confirmed
}

// ask returns when a group sends its changed keys, or the feed is stopped.
func (t *Tracker) ask(f *feed, index int) {
	g := t.cfg.Cluster.Group(index)
	context.AfterFunc(f.ctx, g.WantTouched())
	for g.Engine() == nil {
		if _, err := g.ReadIndex(f.ctx); err == nil {
			break
		}
		if !wait.Sleep(f.ctx, retryAfter) {
			return
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if f.unconfirmed[index] && t.feed == f {
		t.flush("") // reaches nobody while the first clients still wait in joinFeed
	}
	delete(f.unconfirmed, index)
}

// observeMoves handles the slots that a group has gained.
func (t *Tracker) observeMoves(group int, emitted []any) {
	for _, effect := range emitted {
		switch move := effect.(type) { // a failed type assertion would zero 4 KB
		case commands.SlotsChanged:
			if move.Gained.Len() > 0 {
				t.gained(group, move.From)
			}
		}
	}
}

func (t *Tracker) gained(group, from int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.feed
	if f == nil {
		return
	}
	if _, waiting := f.unconfirmed[group]; waiting || group >= f.groups {
		f.unconfirmed[group] = true
	}
	for _, who := range t.clients {
		who.client.UseGroup(group) // it may have cached the keys through their old group
	}
	t.moves.Add(1)
	go t.drain(f, from)
}

// drain waits for the last invalidations from the group that slots have left.
func (t *Tracker) drain(f *feed, from int) {
	ctx, cancel := context.WithTimeout(f.ctx, groupWait)
	defer cancel()
	drained := false
	if from < t.cfg.Cluster.Map().Groups {
		_, err := t.cfg.Cluster.Group(from).ReadIndex(ctx)
		drained = err == nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !drained && t.feed == f {
		t.flush("")
	}
	t.moves.Add(-1)
	t.drained.Broadcast()
}

// AwaitMoves returns when the changes that moved keys had in their previous group have been
// invalidated. A session calls it before it sends what it has read.
func (t *Tracker) AwaitMoves() {
	if t.moves.Load() == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for t.moves.Load() > 0 {
		t.drained.Wait()
	}
}
