package block

import (
	"slices"
	"sync"
	"sync/atomic"

	"coordd/commands"
	"coordd/commands/core"
	blockstate "coordd/commands/state/block"
	"coordd/resp"
	"coordd/store"
)

// keyRef names a key in a database.
type keyRef struct {
	db  int
	key string
}

// reader is a client blocked in XREAD.
type reader struct {
	id    blockstate.ID
	db    int
	keys  []string
	spec  *core.Spec
	again func()        // tells client-side caching that the reply is current
	done  chan struct{} // closed when outcome may be used

	// Guarded by readers.mu.
	args     []string // with "$" resolved; nil until the starting position is known
	found    bool     // outcome is set
	outdated bool     // a key has changed since
	outcome  Outcome
}

// readers are this node's readers in one group. It implements commands.Watcher.
type readers struct {
	count     atomic.Int64 // len(byID)
	unflushed atomic.Bool  // an expected reader has no position queued

	mu       sync.Mutex // guards all below
	byID     map[blockstate.ID]*reader
	byKey    map[keyRef]map[*reader]struct{}
	expected map[*reader][]string // arguments of readers with explicit IDs that have not started
	found    []*reader            // got a reply in the current entry
	previous *reader              // the last one that got a reply from the current state
	scanned  int                  // effects of the current entry that were searched for positions
}

func newReaders() *readers {
	return &readers{byID: map[blockstate.ID]*reader{}, byKey: map[keyRef]map[*reader]struct{}{}, expected: map[*reader][]string{}}
}

func (rs *readers) add(r *reader) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.count.Add(1)
	rs.byID[r.id] = r
	for _, key := range r.keys {
		at := keyRef{r.db, key}
		if rs.byKey[at] == nil {
			rs.byKey[at] = map[*reader]struct{}{}
		}
		rs.byKey[at][r] = struct{}{}
	}
}

func (rs *readers) remove(r *reader) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	delete(rs.byID, r.id)
	rs.count.Store(int64(len(rs.byID)))
	rs.dropExpected(r)
	rs.unwatch(r)
}

// unwatch stops looking at a reader's keys; mu is held.
func (rs *readers) unwatch(r *reader) {
	for _, key := range r.keys {
		at := keyRef{r.db, key}
		delete(rs.byKey[at], r)
		if len(rs.byKey[at]) == 0 {
			delete(rs.byKey, at)
		}
	}
}

// expect lets the next flush start a reader.
func (rs *readers) expect(r *reader, args []string) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.expected[r] = args
	rs.unflushed.Store(true)
}

// dropExpected undoes expect; mu is held.
func (rs *readers) dropExpected(r *reader) {
	if delete(rs.expected, r); len(rs.expected) == 0 {
		rs.unflushed.Store(false)
	}
}

// start sets a reader's arguments unless the log has done so, and returns those in use.
func (rs *readers) start(r *reader, args []string) []string {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if r.args == nil {
		r.args = args
	}
	rs.dropExpected(r)
	return r.args
}

// startPositioned starts the readers whose positions are among the effects of the
// current entry; mu is held.
func (rs *readers) startPositioned(emitted []any) {
	for ; rs.scanned < len(emitted); rs.scanned++ {
		switch p := emitted[rs.scanned].(type) {
		case blockstate.Positioned:
			if r := rs.byID[p.ID]; r != nil && r.args == nil {
				r.args = p.Command
			}
		case blockstate.Flushed:
			for r, args := range rs.expected {
				if r.id.Origin == p.Origin && r.id.Start == p.Start && r.id.Number < p.Number {
					r.args = args
					rs.dropExpected(r)
				}
			}
		}
	}
}

// Watching implements commands.Watcher.
func (rs *readers) Watching() bool { return rs.count.Load() > 0 }

// Changed implements commands.Watcher.
func (rs *readers) Changed(view *store.Tx, touched []store.Touch, emitted []any) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	defer func() { rs.previous = nil }()
	rs.startPositioned(emitted)
	for _, t := range touched {
		if !t.All {
			for r := range rs.byKey[keyRef{t.DB, t.Key}] {
				rs.read(view, r)
			}
			continue
		}
		for _, r := range rs.byID {
			if r.db == t.DB {
				rs.read(view, r)
			}
		}
	}
}

// read runs a reader's command; mu is held. As in Redis, a key of another type leaves
// it blocked.
func (rs *readers) read(view *store.Tx, r *reader) {
	if r.found {
		r.outdated = true
		rs.unwatch(r) // or each further command of a pipeline would visit it
	}
	if r.found || r.args == nil {
		return
	}
	if !commands.Serves(view, r.spec, r.args) {
		r.displace()
	} else if reply := rs.replyOf(view, r); commands.IsWrongGroup(reply) {
		r.displace()
	} else if !blockstate.IsEmpty(reply) && !reply.IsError() {
		r.found, r.outcome = true, servedWith(reply)
		rs.found, rs.previous = append(rs.found, r), r
	}
}

// replyOf shares the reply of the previous reader if that sent the same command, as the many
// readers of one stream usually have; mu is held.
func (rs *readers) replyOf(view *store.Tx, r *reader) resp.Reply {
	if p := rs.previous; p != nil && p.db == r.db && slices.Equal(p.args, r.args) {
		return p.outcome.Reply
	}
	return blockstate.RunReader(view.On(r.db), r.spec, r.args)
}

// displace wakes a reader that this replica cannot serve any more.
func (r *reader) displace() {
	r.found, r.outcome = true, Outcome{State: Moved}
	close(r.done)
}

// displace wakes a reader, unless it has a reply.
func (rs *readers) displace(r *reader) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if !r.found {
		r.displace()
	}
}

// displaceAll wakes every reader, because the replica has closed.
func (rs *readers) displaceAll() {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, r := range rs.found {
		close(r.done)
	}
	rs.found = nil
	for _, r := range rs.byID {
		if !r.found {
			r.displace()
		}
	}
}

// readAll runs the command of every reader, after a snapshot or a move.
func (rs *readers) readAll(view *store.Tx) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, r := range rs.byID {
		rs.read(view, r)
	}
	rs.previous = nil
}

// finishEntry wakes the readers that got a reply. The entry's cache invalidations have
// been sent by now; that of an outdated reply is repeated after it.
func (rs *readers) finishEntry(done *commands.Effects) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if len(rs.byID) > 0 {
		rs.startPositioned(done.Emitted)
	}
	for _, r := range rs.found {
		if rs.byID[r.id] == r && !r.outdated {
			r.again()
		}
		close(r.done)
	}
	rs.found, rs.scanned = nil, 0
}
