package acl

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	aclstate "coordd/commands/state/acl"
	"coordd/resp"
)

// Where a command was refused, as ACL LOG says it.
const (
	topLevel = "toplevel"
	inMulti  = "multi"
	inScript = "lua"
)

// refusal is what tells one kind of entries of ACL LOG from another.
type refusal struct{ reason, context, object, user string }

// entry is refusals of one kind that came soon after one another.
type entry struct {
	refusal
	count            int64
	id               int64
	client           string // the last one, as CLIENT LIST shows it
	created, updated time.Time
}

// log is what ACL LOG shows: the refusals of this node, as in Redis.
type log struct {
	mu      sync.Mutex // guards all below
	entries []*entry   // the newest first
	next    int64      // id
	refused map[string]uint64
}

// As in Redis: refusals of one kind within a minute are one entry, which is looked
// for among the newest.
const (
	togetherFor = time.Minute
	lookedAt    = 10
)

func (l *log) add(now time.Time, r refusal, client string, most int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.refused == nil {
		l.refused = map[string]uint64{}
	}
	l.refused[r.reason]++
	newest := l.entries[:min(len(l.entries), lookedAt)]
	at := slices.IndexFunc(newest, func(e *entry) bool { return e.refusal == r && now.Sub(e.updated) <= togetherFor })
	e := &entry{refusal: refusal{r.reason, r.context, strings.Clone(r.object), strings.Clone(r.user)}, created: now, id: l.next}
	if at >= 0 {
		e = l.entries[at]
		l.entries = slices.Delete(l.entries, at, at+1)
	} else {
		l.next++
	}
	e.count++
	e.updated, e.client = now, client
	l.entries = slices.Insert(l.entries, 0, e)
	if len(l.entries) > most {
		clear(l.entries[most:])
		l.entries = l.entries[:most]
	}
}

func (l *log) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
}

func (l *log) stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	return Stats{Auth: l.refused["auth"], Command: l.refused["command"], Key: l.refused["key"], Channel: l.refused["channel"]}
}

// show renders the newest entries.
func (l *log) show(now time.Time, count int64) resp.Reply {
	l.mu.Lock()
	defer l.mu.Unlock()
	rows := []resp.Reply{}
	for _, e := range l.entries[:min(max(count, 0), int64(len(l.entries)))] {
		rows = append(rows, resp.Map(
			resp.Bulk("count"), resp.Int(e.count),
			resp.Bulk("reason"), resp.Bulk(e.reason),
			resp.Bulk("context"), resp.Bulk(e.context),
			resp.Bulk("object"), resp.Bulk(e.object),
			resp.Bulk("username"), resp.Bulk(e.user),
			resp.Bulk("age-seconds"), resp.Double(float64(now.Sub(e.updated).Milliseconds())/1000),
			resp.Bulk("client-info"), resp.Bulk(e.client),
			resp.Bulk("entry-id"), resp.Int(e.id),
			resp.Bulk("timestamp-created"), resp.Int(e.created.UnixMilli()),
			resp.Bulk("timestamp-last-updated"), resp.Int(e.updated.UnixMilli()),
		))
	}
	return resp.Array(rows...)
}

// Denied notes that a command of a client was refused, outside of MULTI or
// within.
func (u *Users) Denied(c *core.Client, multi bool, user string, why core.Denial) {
	context := topLevel
	if multi {
		context = inMulti
	}
	u.keep(c, refusal{aclstate.LogReason(why.Reason), context, why.Object, user})
}

// Effects takes the effects of every group, and logs the denials of the scripts that this start of
// the node has sent.
func (u *Users) Effects(e *commands.Effects) {
	for _, effect := range e.Emitted {
		if d, ok := effect.(aclstate.Denial); ok && d.Origin == u.cfg.Origin {
			id, _ := strconv.ParseInt(d.Client, 10, 64)
			u.keep(u.cfg.Find(id), refusal{d.Reason, inScript, d.Object, d.User})
		}
	}
}

// keep notes a refusal; c may be nil, of a client that has gone.
func (u *Users) keep(c *core.Client, r refusal) {
	if r.reason == "" {
		return
	}
	now, client := u.cfg.Now(), ""
	if c != nil {
		client = c.Line(now)
	}
	u.log.add(now, r, client, u.cfg.LogLength())
}
