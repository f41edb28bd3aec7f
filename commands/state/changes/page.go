package changes

import (
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// Bounds on the work of one page, for which apply waits.
const (
	pageBytes  = 1 << 20 // a record or member that starts below it is included whole
	scanChunk  = 256
	scanChunks = 32
)

// Status says why a page ends where it does.
type Status int64

// The statuses.
const (
	CaughtUp    Status = iota // there is nothing more
	More                      // the page is full
	AfterSource               // the source of gained slots must be read first
	Unwatched                 // the group does not record the watch
	Compacted                 // the position is outside the history
)

// Page is what one group returns for a watch.
type Page struct {
	Position
	Status    Status
	Refresh   bool   // the watch will expire soon
	Retention int64  // ms
	Slots     int    // that the group owns
	LastGain  uint64 // changes when it gains any
	Found     Events
}

func (p *Page) reply() resp.Reply {
	refresh := uint64(0)
	if p.Refresh {
		refresh = 1
	}
	head := numbers(p.Revision, uint64(p.Phase), p.key, p.member, uint64(p.Status), refresh, uint64(p.Retention), uint64(p.Slots), p.LastGain, uint64(p.Found.Count))
	fields := append(make([]resp.Reply, 0, 1+len(p.Found.chunks)), resp.Bulk(head))
	for _, chunk := range p.Found.chunks {
		fields = append(fields, resp.Bulk(chunk))
	}
	return resp.Array(fields...)
}

// ParsePage decodes a successful reply to a Query.
func ParsePage(reply resp.Reply) Page {
	n := func(i int) uint64 { return numberAt(reply.Elems[0].Str, i) }
	found := Events{chunks: make([]string, 0, len(reply.Elems)-1), Count: int(n(9))}
	for _, chunk := range reply.Elems[1:] {
		found.add(chunk.Str, 0, nil)
	}
	return Page{Position{n(0), Phase(n(1)), n(2), n(3)}, Status(n(4)), n(5) == 1, int64(n(6)), int(n(7)), n(8), found}
}

// Query asks a group for a Page.
type Query struct {
	Watch string // its store.Watch.Name
	From  Cursor // without positions, it asks for the group's current one
	Count int    // of events
	Whole bool   // the first record may exceed Count
}

// Encode returns the read.
func (q Query) Encode() []string {
	whole := "0"
	if q.Whole {
		whole = "1"
	}
	return []string{logcmd.ChangesRead, q.Watch, string(q.From.Append(nil)), strconv.Itoa(q.Count), whole}
}

func decodeQuery(args []string) (q Query, ok bool) {
	from, isCursor := ParseCursor([]byte(args[2]))
	count, isCount := commands.ParseInt(args[3])
	return Query{Watch: args[1], From: from, Count: int(count), Whole: args[4] == "1"}, isCursor && isCount
}

func readPage(tx *store.Tx, args []string) resp.Reply {
	q, isQuery := decodeQuery(args)
	w, isWatch := store.ParseWatch(q.Watch)
	switch {
	case !isQuery || !isWatch:
		return errInternal
	case w.Pinned() && !tx.Owns(w.Key):
		return commands.WrongGroup()
	}
	r := pageReader{tx: tx.On(w.DB), watch: w, query: q}
	r.tx.CheckWatch(w)
	r.read()
	return r.Page.reply()
}

// pageReader builds one page.
type pageReader struct {
	tx    *store.Tx
	watch store.Watch
	query Query

	Page
}

func (r *pageReader) read() {
	tx, h := r.tx, historyOf(r.tx)
	r.Position = r.query.From.At(0)
	if !r.watch.Pinned() {
		r.Position = r.query.From.At(tx.Group())
		r.Slots = tx.OwnedSlots().Len()
		r.LastGain = tx.LastGain()
	}
	r.Retention = limitsOf(tx).retentionMillis()
	until, watched := tx.Watches().Score(r.query.Watch)
	r.Refresh = watched && int64(until)-tx.LeaseTime() < r.Retention*3/2
	switch {
	case !watched && r.Revision == 0 && !hasHadSlots(tx): // the watch will come with the first ones
	case !watched:
		r.Status = Unwatched
	case len(r.query.From.Groups) == 0:
		r.Revision = tx.Changes()
	case r.Revision < h.floor(r.query.Watch) || r.Revision > tx.Changes():
		r.Status = Compacted
	default:
		h.after(r.query.Watch, r.Revision, r.take)
		if r.Status == CaughtUp {
			r.Revision = tx.Changes()
			r.scan()
		}
	}
}

func (r *pageReader) full() bool { return r.Found.Count >= r.query.Count || r.Found.Bytes >= pageBytes }

// take adds a record, and reports whether the page continues.
func (r *pageReader) take(record string) bool {
	count := int(numberAt(record, countField))
	r.Revision = numberAt(record, revisionField) - 1 // another group may wait for a revision without a record
	switch {
	case count == 0 && r.query.From.At(int(numberAt(record, sourceField))).Revision < numberAt(record, sourceRevisionField):
		r.Status = AfterSource
		return false
	case count == 0 && r.query.From.Syncing:
		r.Position = Position{Phase: rescanning}
	case count == 0:
	case r.full() || !r.fits(count):
		r.Status = More
		return false
	case r.Phase == Scanning:
		r.Found.add(record[recordHead:], count, r.wasScanned)
	default:
		r.Found.add(record[recordHead:], count, nil)
	}
	r.Revision = numberAt(record, revisionField)
	return true
}

// fits reports whether the page can take a record with a number of events.
func (r *pageReader) fits(events int) bool {
	return r.Found.Count+events <= r.query.Count || r.Found.Count == 0 && r.query.Whole
}

func (r *pageReader) wasScanned(key string) bool {
	at := r.tx.ScanPosition(key)
	return at < r.key || at == r.key && r.member != 0
}

// scan continues with the initial state.
func (r *pageReader) scan() {
	for chunk := 0; r.Phase != Scanned; chunk++ {
		r.Status = More
		if chunk == scanChunks {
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
		r.key, r.member = next, 0
		if next == 0 {
			r.Phase, r.Status = Scanned, CaughtUp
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
		count, resume := min(step, r.query.Count-r.Found.Count), uint64(0)
		for _, key := range keys {
			next := r.tx.Describe(key, r.member, count, func(c store.Change) { r.Found.add(string(appendEvent(nil, r.tx, r.Revision, &c)), 1, nil) })
			if next != 0 && (resume == 0 || next < resume) {
				resume = next
			}
		}
		r.member = resume
		if resume == 0 {
			r.key++
			return true
		}
	}
	return false
}
