package changes

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	changesstate "coordd/commands/state/changes"
	"coordd/frontend/crossgroup"
	"coordd/frontend/shard"
	"coordd/internal/logcmd"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// Bounds on one reply.
const (
	replyBytes = 4 << 20
	replyTime  = time.Second // a page of the initial state may be empty
)

// reader collects the reply to one CHANGES from the groups.
type reader struct {
	cluster  shard.Cluster
	state    func(group int) GroupState    // may be nil
	shortage func(group int) core.Shortage // may be nil
	client   *core.Client
	spec     *core.Spec
	request
	name string

	cursor     cursor
	mayRestart bool // the cursor is new, and the client has not waited for events after it
	found      changesstate.Events
	unfinished bool  // the last read stopped before the end
	metPart    bool  // of a transaction across groups
	retention  int64 // ms
}

func (r *reader) recheckAfter() time.Duration {
	return min(recheckInterval, time.Duration(r.retention)*time.Millisecond/4)
}

// parts returns the number of positions in the cursor.
func (r *reader) parts() int {
	if r.watch.Pinned() {
		return 1
	}
	return r.cluster.Map().Groups
}

// groupOf returns the group that has a position.
func (r *reader) groupOf(m *shard.Map, part int) int {
	if r.watch.Pinned() {
		return m.Owner(ring.SlotOf(r.watch.Key))
	}
	return part
}

// query returns the read of the next page. With whole, its first record may exceed the room in the reply.
func (r *reader) query(whole bool) []string {
	return changesstate.Query{Watch: r.name, From: r.cursor.withoutUnknown().Cursor, Count: max(1, r.count-r.found.Count), Whole: whole}.Encode()
}

// fetch reads the next page of one position, linearizably unless the local replica is in confirmed. It
// registers the watch for a new cursor, and refreshes it.
func (r *reader) fetch(ctx context.Context, part int, query []string, confirmed *core.GroupSet) (changesstate.Page, error) {
	for {
		m := r.cluster.Map()
		index := r.groupOf(m, part)
		g := r.cluster.Group(index)
		reply, local, err := r.view(ctx, g, query, confirmed.Has(index))
		if *confirmed &^= 1 << index; local { // a replica that arrives may be behind a remote read
			*confirmed |= 1 << index
		}
		if err == nil && !reply.IsError() {
			p := changesstate.ParsePage(reply)
			if !p.Refresh && (p.Status != changesstate.Unwatched || len(r.cursor.Groups) > 0) {
				return p, nil
			}
			if !p.Refresh && r.shortage != nil {
				if refused := r.shortage(index).RefuseNewState(); refused.IsError() {
					return changesstate.Page{}, refusal{refused}
				}
			}
			if reply, err = r.register(ctx, g); p.Refresh && err == nil && !reply.IsError() {
				return p, nil
			}
			*confirmed &^= 1 << index
		}
		switch {
		case err != nil:
			return changesstate.Page{}, err
		case commands.IsWrongGroup(reply):
			if *confirmed, err = 0, r.cluster.AwaitMap(ctx, m); err != nil {
				return changesstate.Page{}, err
			}
		case reply.IsError():
			return changesstate.Page{}, refusal{reply}
		}
	}
}

func (r *reader) view(ctx context.Context, g shard.Group, query []string, confirmed bool) (reply resp.Reply, local bool, err error) {
	if g.Engine() != nil && !confirmed {
		if err := r.confirm(ctx, g); err != nil {
			return reply, false, err
		}
		confirmed = true
	}
	if e := g.Engine(); e != nil && confirmed {
		return e.View(g.Now(), 0, 0, &changesstate.ReadSpec, query), true, nil
	}
	replies, err := g.View(ctx, [][]byte{core.EncodeCommand(nil, 0, query)})
	if err != nil {
		return reply, false, err
	}
	return replies[0], false, nil
}

// confirm brings the local replica of a group up to date, including the deadlines of the watched keys.
func (r *reader) confirm(ctx context.Context, g shard.Group) error {
	now, err := g.ReadIndex(ctx)
	e := g.Engine()
	if err != nil || e == nil {
		return err
	}
	check := core.Spec{Name: logcmd.ChangesRead, Flags: core.Read | core.Fast | core.Internal}
	check.Data = func(tx *store.Tx, _ []string) resp.Reply {
		tx.DeadlineCheck().AddWatch(r.watch)
		return resp.OK
	}
	views := e.Views(now, r.watch.DB)
	views.Confirmed(ctx)
	views.Run(0, &check, []string{check.Name})
	views.Unlock()
	if ctx.Err() == nil { // any error means that the replica has moved
		return nil
	}
	return views.Err()
}

func (r *reader) register(ctx context.Context, g shard.Group) (resp.Reply, error) {
	replies, err := g.Propose(ctx, [][]byte{core.EncodeCommand(nil, 0, changesstate.Watch(r.name))})
	if err != nil {
		return resp.Reply{}, err
	}
	reply, _, err := resp.Parse(replies[0])
	return reply, err
}

// start puts the cursor at the present. The groups are not read at one instant, so their positions count
// only if they own all slots between them, and a second round shows that none has moved meanwhile.
func (r *reader) start(ctx context.Context) error {
	var previous []changesstate.Page
	for {
		m, pages, owned := r.cluster.Map(), make([]changesstate.Page, r.parts()), 0
		err := atOnce(len(pages), func(part int) error {
			p, ok, err := r.fetchUnlessDown(ctx, part, new(core.GroupSet))
			if !ok {
				p.Revision = unknownRevision
			}
			pages[part] = p
			return err
		})
		if err != nil {
			return err
		}
		for _, p := range pages {
			owned += p.Slots
		}
		unmoved := func(a, b changesstate.Page) bool { return a.Slots == b.Slots && a.LastGain == b.LastGain }
		switch {
		case !r.watch.Pinned() && owned != slots.Count:
			if err := r.cluster.AwaitMap(ctx, m); err != nil {
				return err
			}
		case len(pages) == 1:
			r.startAt(pages)
			return nil
		case slices.EqualFunc(previous, pages, unmoved):
			r.startAt(previous)
			return r.leaveTransactions(ctx, pages)
		}
		previous = pages
	}
}

// leaveTransactions follows start, whose positions may lie between the parts of a transaction. It waits until any such has
// run in all groups, so that the initial state shows all of it. A cursor for $ moves past it.
func (r *reader) leaveTransactions(ctx context.Context, pages []changesstate.Page) error {
	var withSlots core.GroupSet
	for group, p := range pages {
		if p.Slots > 0 {
			withSlots |= 1 << group
		}
	}
	switch err := crossgroup.AwaitCommitted(ctx, r.cluster, withSlots); {
	case err == crossgroup.ErrHeld:
		return refusal{errUnfinished}
	case err != nil, r.cursor.Syncing:
		return err
	}
	skipping := *r
	skipping.cursor, skipping.count = r.cursor.clone(), maxCount
	for skipping.unfinished = true; skipping.unfinished; {
		skipping.found = changesstate.Events{}
		if err := skipping.read(ctx); err != nil {
			return err
		}
		if skipping.unfinished && ctx.Err() != nil {
			return refusal{errUnfinished}
		}
	}
	if skipping.metPart {
		r.cursor = skipping.cursor
	}
	return nil
}

// atOnce calls f for 0 to n-1 concurrently, and returns the first error in that order.
func atOnce(n int, f func(i int) error) error {
	var calls sync.WaitGroup
	errs := make([]error, n)
	for i := 1; i < n; i++ {
		calls.Go(func() { errs[i] = f(i) })
	}
	errs[0] = f(0)
	calls.Wait()
	return cmp.Or(errs...)
}

// confirmHosted brings the local replicas of a watch that spans groups up to date, all at once.
func (r *reader) confirmHosted(ctx context.Context) (confirmed core.GroupSet, err error) {
	parts := r.parts()
	if parts == 1 {
		return 0, nil
	}
	for index := range parts {
		if idle, _ := r.idleState(index); !idle && r.cluster.Group(index).Engine() != nil {
			confirmed |= 1 << index
		}
	}
	return confirmed, atOnce(parts, func(index int) (err error) {
		if confirmed.Has(index) {
			err = r.confirm(ctx, r.cluster.Group(index))
		}
		return err
	})
}

func (r *reader) startAt(pages []changesstate.Page) {
	r.cursor.Syncing = r.from == "0"
	for part, p := range pages {
		if r.cursor.Syncing && (r.watch.Pinned() || p.Slots > 0) {
			p.Phase = changesstate.Scanning
		}
		r.cursor.Set(part, p.Position)
	}
}

// accept adds a page without Steps to the reply.
func (r *reader) accept(part int, p changesstate.Page) {
	r.add(p.Found)
	r.cursor.advance(part, p.Position)
}

// add adds the events that the user may read to the reply.
func (r *reader) add(events changesstate.Events) {
	var mayRead func(key string) bool
	if judge := r.client.Judge(); judge != nil {
		args := []string{"CHANGES", "KEY", "", "FROM", "$"}
		mayRead = func(key string) bool {
			args[2] = key
			_, ok := judge.Judge(r.spec, args)
			return ok
		}
	}
	r.found.AddAll(events, mayRead)
}

func (r *reader) full() bool { return r.found.Count >= r.count || r.found.Bytes >= replyBytes }

// read adds what was acknowledged before the call, as far as it fits.
func (r *reader) read(ctx context.Context) error {
	confirmed, err := r.confirmHosted(ctx)
	if err != nil {
		return err
	}
	returned, err := r.findUnknown(ctx)
	if err != nil {
		return err
	}
	for began := time.Now(); ; {
		m, before := r.cluster.Map(), r.cursor.Append(nil)
		owned, err := r.round(ctx, &confirmed)
		if err == nil && !r.unfinished && owned == slots.Count {
			for part, p := range returned {
				r.cursor.Set(part, p)
			}
		}
		switch {
		case err != nil:
			return err
		case !r.unfinished && !r.cursor.Syncing, r.full():
			return nil
		case !r.unfinished && (r.watch.Pinned() || owned == slots.Count):
			r.cursor.Syncing = false
			r.found.AddSynced(slices.MaxFunc(r.cursor.withoutUnknown().Groups, byRevision).Revision)
			return nil
		case time.Since(began) > replyTime && (r.cursor.Syncing || r.found.Count > 0):
			return nil
		case r.unfinished && !slices.Equal(before, r.cursor.Append(nil)):
			if ctx.Err() != nil { // the user may read none of a flood of events
				return nil
			}
		case r.found.Count > 0: // the next record does not fit, or has to wait
			return nil
		case len(returned) > 0: // one of them may have had slots since the cursor started
			return errMissedGroup
		default: // slots are on their way, or a replica is behind the source of gained ones
			if confirmed, err = 0, r.cluster.AwaitMap(ctx, m); err != nil {
				return err
			}
		}
	}
}

func byRevision(a, b changesstate.Position) int { return cmp.Compare(a.Revision, b.Revision) }

// round reads one page of each group, and returns how many slots they own. It starts at a random one,
// so that a busy group cannot starve the others.
func (r *reader) round(ctx context.Context, confirmed *core.GroupSet) (owned int, err error) {
	parts := r.parts()
	r.unfinished = false
	var m *merger // once a page has a part of a transaction
	for i, first := 0, rand.IntN(parts); i < parts; i++ {
		if r.full() {
			r.unfinished = true
			break
		}
		part := (first + i) % parts
		if r.cursor.At(part).Revision == unknownRevision {
			continue
		}
		p, ok, err := r.fetchUnlessDown(ctx, part, confirmed)
		switch {
		case err != nil:
			return 0, err
		case !ok:
			continue
		case p.Status == changesstate.Unwatched || p.Status == changesstate.Compacted:
			return 0, refusal{errCompacted}
		}
		if m == nil && len(p.Steps) > 0 {
			m, r.metPart = r.newMerger(confirmed), true
		}
		all := true
		if m == nil {
			r.accept(part, p)
		} else if all, err = m.takePage(ctx, part, p); err != nil {
			return 0, err
		}
		owned += p.Slots
		r.retention = p.Retention
		r.unfinished = r.unfinished || !all || p.Status != changesstate.CaughtUp
	}
	if m != nil {
		m.finish()
	}
	return owned, nil
}

// readNews adds the records that groups have announced, without asking their leaders if they are hosted
// here. It reports whether that was enough; otherwise read must follow.
func (r *reader) readNews(ctx context.Context, groups core.GroupSet) bool {
	m := r.cluster.Map()
	for part := range r.parts() {
		index := r.groupOf(m, part)
		if !groups.Has(index) {
			continue
		}
		if r.cursor.At(part).Revision == unknownRevision {
			return false
		}
		reply, _, err := r.view(ctx, r.cluster.Group(index), r.query(r.found.Count == 0), true)
		if err != nil || reply.IsError() {
			return false
		}
		p := changesstate.ParsePage(reply)
		if p.Refresh || len(p.Steps) > 0 || p.Status != changesstate.CaughtUp && p.Status != changesstate.More {
			return false
		}
		r.accept(part, p)
		if p.Status == changesstate.More || r.full() {
			return r.found.Count > 0
		}
		groups &^= 1 << index
	}
	return groups == 0 // else the watch has moved
}
