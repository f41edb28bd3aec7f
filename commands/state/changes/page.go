package changes

import (
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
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
	// Steps end with the last part of a transaction across groups. Found has the events after them.
	Steps []Step
	Found Events
}

// AllSteps returns the whole page as steps.
func (p *Page) AllSteps() []Step { return append(p.Steps, Step{Position: p.Position, Found: p.Found}) }

func (p *Page) reply() resp.Reply {
	refresh := uint64(0)
	if p.Refresh {
		refresh = 1
	}
	head := numbers(p.Revision, uint64(p.Phase), p.key, p.member, uint64(p.Status), refresh, uint64(p.Retention), uint64(p.Slots), p.LastGain, uint64(p.Found.Count))
	reply := p.Found.behind(head)
	if len(p.Steps) > 0 { // from feature version 9
		steps := make([]resp.Reply, len(p.Steps))
		for i := range p.Steps {
			steps[i] = p.Steps[i].reply()
		}
		reply.Elems = append(reply.Elems, resp.Array(steps...))
	}
	return reply
}

// ParsePage decodes a successful reply to a Query.
func ParsePage(reply resp.Reply) Page {
	n := func(i int) uint64 { return numberAt(reply.Elems[0].Str, i) }
	p := Page{Position: Position{n(0), Phase(n(1)), n(2), n(3)}, Status: Status(n(4)), Refresh: n(5) == 1, Retention: int64(n(6)), Slots: int(n(7)), LastGain: n(8)}
	chunks := reply.Elems[1:]
	if last := len(chunks) - 1; last >= 0 && chunks[last].Kind == resp.ArrayKind {
		for _, step := range chunks[last].Elems {
			p.Steps = append(p.Steps, parseStep(step))
		}
		chunks = chunks[:last]
	}
	p.Found = parseEvents(chunks, int(n(9)))
	return p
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
	count, isCount := core.ParseInt(args[3])
	return Query{Watch: args[1], From: from, Count: int(count), Whole: args[4] == "1"}, isCursor && isCount
}

func readPage(tx *store.Tx, args []string) resp.Reply {
	q, isQuery := decodeQuery(args)
	w, isWatch := store.ParseWatch(q.Watch)
	switch {
	case !isQuery || !isWatch:
		return errInternal
	case w.Pinned() && !tx.Slots().Owns(w.Key):
		return commands.WrongGroup()
	}
	r := pageReader{tx: tx.On(w.DB), watch: w, query: q}
	r.tx.DeadlineCheck().AddWatch(w)
	r.read()
	return r.Page.reply()
}

// pageReader builds one page.
type pageReader struct {
	tx    *store.Tx
	watch store.Watch
	query Query

	Page
	stepEvents, stepBytes int // in Steps
}

func (r *pageReader) read() {
	tx, h := r.tx, historyOf(r.tx)
	r.Position = r.query.From.At(0)
	if !r.watch.Pinned() {
		r.Position = r.query.From.At(tx.Slots().Group())
		r.Slots = tx.Slots().Owned().Len()
		r.LastGain = tx.Slots().LastGain()
	}
	r.Retention = limitsOf(tx).retentionMillis()
	until, watched := tx.Watches().Score(r.query.Watch)
	r.Refresh = watched && int64(until)-tx.Clocks().LeaseTime() < r.Retention*3/2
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

func (r *pageReader) count() int { return r.stepEvents + r.Found.Count }

func (r *pageReader) full() bool {
	return r.count() >= r.query.Count || r.stepBytes+r.Found.Bytes >= pageBytes
}

// take adds a record, and reports whether the page continues.
func (r *pageReader) take(record string) bool {
	text, events, count := contentsOf(record)
	tag, revision := parseTag(text), numberAt(record, revisionField)
	continues := text != "" && len(r.Steps) > 0 && r.Steps[len(r.Steps)-1].Transaction == tag.Transaction
	r.Revision = revision - 1 // another group may wait for a revision without a record
	switch {
	case count == 0 && r.query.From.At(int(numberAt(record, sourceField))).Revision < numberAt(record, sourceRevisionField):
		r.Status = AfterSource
		return false
	case count == 0 && r.query.From.Syncing:
		r.Position = Position{Phase: rescanning}
	case count == 0:
	case !continues && (r.full() || !r.fits(count)):
		r.Status = More
		return false
	case text == "":
		r.add(&r.Found, events, count)
	default:
		if !continues {
			r.beginPart()
		}
		part := &r.Steps[len(r.Steps)-1]
		before := part.Found
		part.add(tag, revision)
		r.add(&part.Found, events, count)
		r.stepEvents += part.Found.Count - before.Count
		r.stepBytes += part.Found.Bytes - before.Bytes
	}
	r.Revision = revision
	return true
}

// beginPart makes a step of the events since the last part, and adds an empty one.
func (r *pageReader) beginPart() {
	r.Steps = append(r.Steps, Step{Position: r.Position, Found: r.Found}, Step{Position: r.Position})
	r.stepEvents += r.Found.Count
	r.stepBytes += r.Found.Bytes
	r.Found = Events{}
}

// add leaves out the events of keys that the scan has yet to reach.
func (r *pageReader) add(to *Events, events string, count int) {
	var keep func(key string) bool
	if r.Phase == Scanning {
		keep = r.wasScanned
	}
	to.add(events, count, keep)
}

// fits reports whether the page can take a record with a number of events.
func (r *pageReader) fits(events int) bool {
	return r.count()+events <= r.query.Count || r.count() == 0 && r.query.Whole
}

func (r *pageReader) wasScanned(key string) bool { return r.hasScanned(r.tx.ScanPosition(key)) }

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
		count, resume := min(step, r.query.Count-r.count()), uint64(0)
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
