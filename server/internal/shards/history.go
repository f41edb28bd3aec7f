package shards

import (
	"slices"
	"sort"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/store"
)

// Limits of a replica's history. Touched keys have their own, so that plain writes never
// push out messages: losing them only flushes client-side caches.
const (
	historyAge     = 20 * time.Second
	minHistoryAge  = 3 * time.Second // on a node that is short of memory; it outlasts an election
	emittedBytes   = 32 << 20
	burstBytes     = 4 * pageBytes // the least limit of emitted values
	touchedBytes   = 2 << 20
	recordOverhead = 96
)

// history holds a replica's recent effects in encoded form. It never waits for a reader.
type history struct {
	scratch []byte // used by add only

	mu               sync.Mutex // guards all below
	last             uint64     // the index of the last entry applied
	emitted, touched records
	polls            map[string]*poll // by node ID
}

type poll struct {
	touched bool
	passed  int // bytes recorded for other nodes meanwhile
	ready   chan struct{}
}

// record is the emitted values or the touched keys of one entry. data is immutable.
type record struct {
	index uint64
	now   int64
	added time.Time
	data  []byte
	cost  int // against the limit
}

type records struct {
	list  []record
	bytes int
	lost  uint64 // the highest index that should be in list and is not
}

// add caps the cost of a record, so that one of any size can be read, and so can those just before it.
func (rs *records) add(r record, limit int) {
	r.cost = min(len(r.data), limit/2) + recordOverhead
	rs.list = append(rs.list, r)
	rs.bytes += r.cost
	for rs.bytes-rs.list[0].cost > limit {
		rs.dropOldest()
	}
}

func (rs *records) dropOldest() {
	rs.lost = rs.list[0].index
	rs.bytes -= rs.list[0].cost
	rs.list[0] = record{}
	if rs.list = rs.list[1:]; len(rs.list) == 0 {
		rs.list = nil
	}
}

func (rs *records) after(index uint64) []record {
	return rs.list[sort.Search(len(rs.list), func(i int) bool { return rs.list[i].index > index }):]
}

// take copies about limit bytes of the records after an index, and lowers through to the
// last of them if there are more.
func (rs *records) take(after uint64, limit int, through *uint64) []record {
	list := rs.after(after)
	for i, r := range list {
		if limit -= len(r.data) + recordOverhead; limit < 0 && i+1 < len(list) {
			list, *through = list[:i+1], min(*through, r.index)
			break
		}
	}
	return slices.Clone(list)
}

// add records an entry and wakes the polls that it concerns. limit bounds the emitted values.
func (h *history) add(e *commands.Effects, events core.EventClass, limit int) {
	const keepScratch = 64 << 10
	h.scratch = appendEmitted(h.scratch[:0], e.Emitted, expiries(e, events))
	emitted := slices.Clone(h.scratch)
	h.scratch = appendTouched(h.scratch[:0], e.Touched)
	touched := slices.Clone(h.scratch)
	if cap(h.scratch) > keepScratch {
		h.scratch = nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last = e.Index
	if len(emitted) > 0 {
		h.emitted.add(record{index: e.Index, now: e.Now, added: time.Now(), data: emitted}, limit)
	}
	if len(touched) > 0 {
		h.touched.add(record{index: e.Index, now: e.Now, added: time.Now(), data: touched}, touchedBytes)
	}
	for node, p := range h.polls {
		if len(emitted) > 0 {
			p.passed += len(emitted) + recordOverhead
		}
		// A node must move past the records of others before they are dropped.
		if p.touched && len(touched) > 0 || p.passed > pageBytes || concerns(emitted, node) {
			close(p.ready)
			delete(h.polls, node)
		}
	}
}

// expiries returns the touches that become keyspace events.
func expiries(e *commands.Effects, events core.EventClass) (expired []store.Touch) {
	if events&core.ExpiredEvents != 0 {
		for _, t := range e.Touched {
			if t.Expired {
				expired = append(expired, t)
			}
		}
	}
	return expired
}

// skip notes an entry without recording it, while every node hosts every group.
func (h *history) skip(e *commands.Effects, events core.EventClass) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last = e.Index
	if len(e.Emitted) > 0 || len(expiries(e, events)) > 0 {
		h.emitted.lost = e.Index
	}
	if len(e.Touched) > 0 {
		h.touched.lost = e.Index
	}
}

// reset restarts the history at a snapshot.
func (h *history) reset(index uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last, h.emitted, h.touched = index, records{lost: index}, records{lost: index}
}

func (h *history) lastIndex() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.last
}

// expire drops records that are older than maxAge, until so many bytes of each kind are left.
func (h *history) expire(maxAge time.Duration, keep int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, rs := range []*records{&h.emitted, &h.touched} {
		for rs.bytes > keep && time.Since(rs.list[0].added) > maxAge {
			rs.dropOldest()
		}
	}
}

func (h *history) size() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.emitted.bytes + h.touched.bytes
}

// watch returns a channel that is closed when there is news for a node, or it watches again.
func (h *history) watch(node string, from cursor) <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	if old, ok := h.polls[node]; ok {
		close(old.ready)
		delete(h.polls, node)
	}
	ready := make(chan struct{})
	hasNews := func(rs *records) bool { return rs.lost > from.after || len(rs.after(from.after)) > 0 }
	if hasNews(&h.emitted) || from.touched && hasNews(&h.touched) {
		close(ready)
		return ready
	}
	if h.polls == nil {
		h.polls = map[string]*poll{}
	}
	h.polls[node] = &poll{touched: from.touched, ready: ready}
	return ready
}

// read returns an encoded page of about limit bytes for a node.
func (h *history) read(node string, from cursor, limit int) []byte {
	h.mu.Lock()
	b := bounds{last: h.last, through: h.last, lost: h.emitted.lost, lostTouched: h.touched.lost}
	emitted := h.emitted.take(from.after, limit, &b.through)
	var touched []record
	if from.touched {
		touched = h.touched.take(from.after, limit, &b.through)
	}
	h.mu.Unlock()
	return encodePage(b, node, emitted, touched)
}
