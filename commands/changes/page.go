package changes

import (
	"strings"

	"coordd/commands"
	"coordd/resp"
	"coordd/store"
)

// Bounds on the work of one page, for which apply waits.
const (
	pageBytes  = 1 << 20 // a record or member that starts below it is included whole
	scanChunk  = 256
	scanChunks = 32
)

// status says why a page ends where it does.
type status int64

const (
	caughtUp    status = iota // there is nothing more
	more                      // the page is full
	afterSource               // the source of gained slots must be read first
	unwatched                 // the group does not record the watch
	compacted                 // the position is outside the history
)

// page is what one group returns for a watch.
type page struct {
	position
	status    status
	refresh   bool   // the watch will expire soon
	retention int64  // ms
	slots     int    // that the group owns
	lastGain  uint64 // changes when it gains any
	found     events
}

func (p *page) reply() resp.Reply {
	refresh := uint64(0)
	if p.refresh {
		refresh = 1
	}
	head := numbers(p.revision, uint64(p.phase), p.key, p.member, uint64(p.status), refresh, uint64(p.retention), uint64(p.slots), p.lastGain, uint64(p.found.count))
	fields := append(make([]resp.Reply, 0, 1+len(p.found.chunks)), resp.Bulk(head))
	for _, chunk := range p.found.chunks {
		fields = append(fields, resp.Bulk(chunk))
	}
	return resp.Array(fields...)
}

func parsePage(reply resp.Reply) page {
	n := func(i int) uint64 { return numberAt(reply.Elems[0].Str, i) }
	found := events{chunks: make([]string, 0, len(reply.Elems)-1), count: int(n(9))}
	for _, chunk := range reply.Elems[1:] {
		found.add(chunk.Str, 0, nil)
	}
	return page{position{n(0), phase(n(1)), n(2), n(3)}, status(n(4)), n(5) == 1, int64(n(6)), int(n(7)), n(8), found}
}

// readPage is "coordd.changes-read watch cursor count whole". A cursor without positions asks for the
// group's current one. whole is "1" if the first record may exceed count.
func readPage(tx *store.Tx, args []string) resp.Reply {
	w, isWatch := store.ParseWatch(args[1])
	from, isCursor := parseBinaryCursor([]byte(args[2]))
	count, isCount := commands.ParseInt(args[3])
	switch {
	case !isWatch || !isCursor || !isCount:
		return errInternal
	case w.Pinned() && !tx.Owns(w.Key):
		return commands.WrongGroup()
	}
	r := pageReader{tx: tx.On(w.DB), watch: w, name: args[1], from: from, limit: int(count), whole: args[4] == "1"}
	r.tx.CheckWatch(w)
	r.read()
	return r.page.reply()
}

// pageReader builds one page.
type pageReader struct {
	tx    *store.Tx
	watch store.Watch
	name  string
	from  cursor
	limit int
	whole bool

	page
}

func (r *pageReader) read() {
	tx, h := r.tx, historyOf(r.tx)
	if r.position = r.from.at(0); !r.watch.Pinned() {
		r.position, r.slots, r.lastGain = r.from.at(tx.Group()), tx.OwnedSlots().Len(), tx.LastGain()
	}
	r.retention = limitsOf(tx).retentionMillis()
	until, watched := tx.Watches().Score(r.name)
	r.refresh = watched && int64(until)-tx.LeaseTime() < r.retention*3/2
	switch {
	case !watched && r.revision == 0 && !hasHadSlots(tx): // the watch will come with the first ones
	case !watched:
		r.status = unwatched
	case len(r.from.groups) == 0:
		r.revision = tx.Changes()
	case r.revision < h.floor(r.name) || r.revision > tx.Changes():
		r.status = compacted
	default:
		if h.after(r.name, r.revision, r.take); r.status == caughtUp {
			r.revision = tx.Changes()
			r.scan()
		}
	}
}

func (r *pageReader) full() bool { return r.found.count >= r.limit || r.found.bytes >= pageBytes }

// take adds a record, and reports whether the page continues.
func (r *pageReader) take(record string) bool {
	count := int(numberAt(record, countField))
	r.revision = numberAt(record, revisionField) - 1 // another group may wait for a revision without a record
	switch {
	case count == 0 && r.from.at(int(numberAt(record, sourceField))).revision < numberAt(record, sourceRevisionField):
		r.status = afterSource
		return false
	case count == 0 && r.from.syncing:
		r.position = position{phase: rescanning}
	case count == 0:
	case r.full() || r.found.count+count > r.limit && (r.found.count > 0 || !r.whole):
		r.status = more
		return false
	case r.phase == scanning:
		r.found.add(record[recordHead:], count, r.wasScanned)
	default:
		r.found.add(record[recordHead:], count, nil)
	}
	r.revision = numberAt(record, revisionField)
	return true
}

func (r *pageReader) wasScanned(key string) bool {
	at := r.tx.ScanPosition(key)
	return at < r.key || at == r.key && r.member != 0
}

// scan continues with the initial state.
func (r *pageReader) scan() {
	for chunk := 0; r.phase != scanned; chunk++ {
		if r.status = more; chunk == scanChunks {
			return
		}
		keys, next := r.nextKeys()
		for len(keys) > 0 {
			n, at := 1, r.tx.ScanPosition(keys[0])
			for n < len(keys) && r.tx.ScanPosition(keys[n]) == at {
				n++
			}
			if !r.describe(at, keys[:n]) {
				return
			}
			keys = keys[n:]
		}
		if r.key, r.member = next, 0; next == 0 {
			r.phase, r.status = scanned, caughtUp
		}
	}
}

// nextKeys returns the watched keys among the next ones in scan order.
func (r *pageReader) nextKeys() (keys []string, next uint64) {
	if !r.watch.Prefix {
		return []string{r.watch.Key}, 0
	}
	visit := func(key string, _ store.Type) {
		if strings.HasPrefix(key, r.watch.Key) {
			keys = append(keys, key)
		}
	}
	if slot := r.tx.SlotOf(r.watch.Key); r.watch.Pinned() {
		next = r.tx.ScanSlots(slot, slot, r.key, scanChunk, visit)
	} else {
		next = r.tx.Scan(r.key, scanChunk, visit)
	}
	return keys, next
}

// describe adds the keys of one scan position, nearly always one, and reports whether it finished them.
func (r *pageReader) describe(at uint64, keys []string) bool {
	if at != r.key {
		r.key, r.member = at, 0
	}
	const step = 64 // members between two checks of the page's size
	for !r.full() {
		count, resume := min(step, r.limit-r.found.count), uint64(0)
		for _, key := range keys {
			next := r.tx.Describe(key, r.member, count, func(c store.Change) { r.found.add(string(appendEvent(nil, r.revision, &c)), 1, nil) })
			if next != 0 && (resume == 0 || next < resume) {
				resume = next
			}
		}
		if r.member = resume; resume == 0 {
			r.key++
			return true
		}
	}
	return false
}
