package tracking

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/shard"
	"coordd/internal/resputil"
	"coordd/resp"
)

// Config is what a Tracker needs.
type Config struct {
	// Find returns the open connection of a number, or nil.
	Find func(id int64) *core.Client
	// MaxKeys is how many keys are remembered at most (Redis's
	// tracking-table-max-keys); one is invalidated for another then. 0: any number.
	MaxKeys func() int
	// MaxBytes limits the estimated memory of those keys in the same way. nil: no limit.
	MaxBytes func() int
	// Cluster is needed if the node may lack a replica of some group, or slots may move.
	Cluster shard.Cluster
}

// Tracker knows which clients of this node may have cached what. Safe for many
// goroutines.
type Tracker struct {
	cfg    Config
	active atomic.Int64 // how many clients track
	moves  atomic.Int32 // running calls of drain; written under mu

	awaiting sync.Mutex // held by AwaitSent, so that a second call waits for the clients of the first

	mu       sync.Mutex                // guards all below
	told     map[*core.Client]struct{} // who was sent something since the last AwaitSent
	clients  map[uint64]*tracked
	readers  map[string]map[uint64]uint64   // by key: who has read it since it last changed, and by which of its commands
	bytes    int                            // estimated memory of readers
	prefixes map[string]map[uint64]struct{} // by prefix: who is told of all changes
	feed     *feed                          // nil while nobody tracks
	drained  sync.Cond                      // signals a decrease of moves
}

// The memory of a tracked key besides its name, and of each of its readers, in bytes.
const (
	keyCost    = 220
	readerCost = 32
)

// tracked is a client that tracks.
type tracked struct {
	client   *core.Client
	prefixes []string          // of BCAST
	reading  map[string]uint64 // keys whose values are on their way to it, and the last of its commands that reads them
	again    []string          // those that were invalidated meanwhile

	scripts    map[uint64]bool // its commands with scripts whose replies are on their way, and whether it caches them
	flushAgain bool            // some of what those have read is not known
}

// New makes a Tracker. It is an error to leave Find or MaxKeys empty.
func New(cfg Config) (*Tracker, error) {
	if cfg.Find == nil || cfg.MaxKeys == nil {
		return nil, errors.New("tracking: Find and MaxKeys must be set")
	}
	t := &Tracker{
		cfg: cfg, clients: map[uint64]*tracked{}, told: map[*core.Client]struct{}{},
		readers: map[string]map[uint64]uint64{}, prefixes: map[string]map[uint64]struct{}{},
	}
	t.drained.L = &t.mu
	return t, nil
}

// Stats counts what is tracked now.
type Stats struct {
	Clients, Keys, Items, Prefixes int
}

// Stats returns the counts.
func (t *Tracker) Stats() Stats {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := Stats{Clients: len(t.clients), Keys: len(t.readers), Prefixes: len(t.prefixes)}
	for _, who := range t.readers {
		s.Items += len(who)
	}
	return s
}

// Leave ends the tracking of a client that goes.
func (t *Tracker) Leave(c *core.Client) {
	if t.active.Load() == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.told, c)
	t.forget(c.ID())
}

// forget drops a client; what it has read is forgotten when it changes.
func (t *Tracker) forget(id uint64) {
	c := t.clients[id]
	if c == nil {
		return
	}
	for _, p := range c.prefixes {
		if delete(t.prefixes[p], id); len(t.prefixes[p]) == 0 {
			delete(t.prefixes, p)
		}
	}
	delete(t.clients, id)
	if t.active.Add(-1) == 0 {
		clear(t.told)
	}
	t.leaveFeed()
}

// Reading implements session.Caching.
func (t *Tracker) Reading(c *core.Client, number uint64, keys []string, cached bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if who := t.clients[c.ID()]; who != nil {
		t.register(who, number, keys, cached)
	}
}

// register is Reading with mu held.
func (t *Tracker) register(who *tracked, number uint64, keys []string, cached bool) {
	c := who.client
	for _, key := range keys {
		key = strings.Clone(key)
		who.reading[key] = max(who.reading[key], number)
		if !cached {
			continue
		}
		if t.readers[key] == nil {
			t.readers[key] = map[uint64]uint64{}
			t.bytes += keyCost + len(key)
		}
		if since, before := t.readers[key][c.ID()]; before {
			t.readers[key][c.ID()] = min(since, number)
		} else {
			t.readers[key][c.ID()] = number
			t.bytes += readerCost
		}
	}
	t.makeRoom()
}

// Limit looks at MaxKeys again, which has changed: what has no room any longer is
// invalidated.
func (t *Tracker) Limit() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.makeRoom()
}

// makeRoom invalidates keys, whichever, while there are too many or they take too much memory.
func (t *Tracker) makeRoom() {
	most := t.cfg.MaxKeys()
	for key := range t.readers {
		if (most == 0 || len(t.readers) <= most) && (t.cfg.MaxBytes == nil || t.bytes <= t.cfg.MaxBytes()) {
			return
		}
		t.tellReaders(key, "")
	}
}

// Sent tells that all values have been sent that Reading announced.
func (t *Tracker) Sent(c *core.Client) {
	t.mu.Lock()
	defer t.mu.Unlock()
	who := t.clients[c.ID()]
	if who == nil {
		return
	}
	again, flush := who.again, who.flushAgain
	who.again, who.flushAgain = nil, false
	clear(who.reading)
	clear(who.scripts)
	if flush {
		t.send(who, resp.Null, "")
	} else if len(again) > 0 {
		t.send(who, keyList(again), "")
	}
}

// Unsent tells that nothing will be sent of what Reading announced, so what was
// invalidated meanwhile needs no second telling.
func (t *Tracker) Unsent(c *core.Client) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if who := t.clients[c.ID()]; who != nil {
		who.again = nil
		clear(who.reading)
	}
}

// Effects tells the clients of what an entry has changed. It is called by the
// goroutines that apply logs.
func (t *Tracker) Effects(group int, e *commands.Effects) {
	t.observeMoves(group, e.Emitted)
	if t.active.Load() == 0 {
		return
	}
	if t.observeScripts(e.Emitted); len(e.Touched) == 0 && !e.Restored {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	news := broadcast{}
	for i := range e.Touched {
		touch := &e.Touched[i]
		switch {
		case !touch.All:
			t.tellReaders(touch.Key, touch.Author)
			t.collect(news, group, touch.Key, touch.Author)
		case i == 0 || !e.Touched[i-1].All || e.Touched[i-1].Author != touch.Author: // once for all databases
			t.flush(touch.Author)
		}
	}
	for _, to := range slices.SortedFunc(maps.Keys(news), recipient.compare) {
		keys := news[to]
		slices.Sort(keys)
		t.tell(t.clients[to.client], slices.Compact(keys), to.author)
	}
	if e.Restored {
		t.flush("")
	}
}

// flush tells everybody that nothing may be cached any longer.
func (t *Tracker) flush(author string) {
	clear(t.readers)
	t.bytes = 0
	for _, who := range t.clients {
		who.flushAgain = who.flushAgain || author == "" && len(who.scripts) > 0 // their effects may have been skipped
		number := who.client.Wrote(author)
		for key, last := range who.reading {
			if last >= number {
				who.again = append(who.again, key)
			}
		}
		t.send(who, resp.Null, author)
	}
}

// tellReaders invalidates a key with all who have read it. What the author of the
// change has read before it is invalid, too, unless it has asked not to be told of
// that; what it reads by the same command or later ones is newer, and it is told
// when that changes.
func (t *Tracker) tellReaders(key, author string) {
	readers := t.readers[key]
	before := len(readers)
	for id, since := range readers {
		who := t.clients[id]
		if who == nil || len(who.prefixes) > 0 { // it has turned to BCAST since
			delete(readers, id)
			continue
		}
		number := who.client.Wrote(author)
		if number == 0 || since <= number && !who.client.State().Tracking.NoLoop {
			t.tell(who, []string{key}, author)
		}
		if number > 0 && who.reading[key] >= number {
			readers[id] = number + 1
		} else {
			delete(readers, id)
		}
	}
	if t.bytes -= (before - len(readers)) * readerCost; before > 0 && len(readers) == 0 {
		delete(t.readers, key)
		t.bytes -= keyCost + len(key)
	}
}

// broadcast is what clients of BCAST are to be told.
type broadcast map[recipient][]string

// recipient is a client, and who has changed the keys if that was itself.
type recipient struct {
	client uint64
	author string
	prefix string // each prefix gets a message of its own
}

// compare orders a client's messages by prefix, as Redis does.
func (r recipient) compare(other recipient) int {
	return cmp.Or(cmp.Compare(r.author, other.author), cmp.Compare(r.prefix, other.prefix))
}

// collect notes a key for all whose prefixes it has.
func (t *Tracker) collect(news broadcast, group int, key, author string) {
	for prefix, who := range t.prefixes {
		if !strings.HasPrefix(key, prefix) {
			continue
		}
		for id := range who {
			c := t.clients[id].client
			if !c.MayCache(group) {
				continue
			}
			to := recipient{client: id, prefix: prefix}
			if c.Wrote(author) > 0 {
				if c.State().Tracking.NoLoop {
					continue
				}
				to.author = author
			}
			news[to] = append(news[to], key)
		}
	}
}

// tell sends keys to a client. Where their values are yet to be sent it remembers
// to do so again, but for the client's own changes, of which it is told behind all
// that it has read before.
func (t *Tracker) tell(who *tracked, keys []string, author string) {
	behind := who.client.Wrote(author) > 0 && who.client.State().Tracking.Redirect == 0
	for _, key := range keys {
		if _, reads := who.reading[key]; reads && !behind {
			who.again = append(who.again, key)
		}
	}
	t.send(who, keyList(keys), author)
}

func keyList(keys []string) resp.Reply { return resp.Array(resputil.Bulks(keys)...) }
