package queue

import (
	"strconv"

	"coordd/commands/core"
	"coordd/commands/internal/coordination/records"
	"coordd/resp"
	"coordd/store"
)

// jobSearch looks for the job with an ID.
type jobSearch struct {
	tx        *store.Tx
	list, id  string
	generated job // the one with that ID, if the server can have made it
	record    idRecord
	isKept    bool // the queue has that record
}

// matches prefers the job of the record to an earlier one with its ID.
func (s jobSearch) matches(j job) bool {
	if j.chosen == "" {
		return j.exists() && j == s.generated
	}
	return j.chosen == s.id && (!s.isKept || j.enqueued == s.record.enqueued)
}

// foundJob is the reply to QUEUEFIND.
type foundJob struct {
	job
	state         string
	position      int // of a ready job; 1 for the next
	ticket, tries uint64
	worker, value string
	reason        string // of its last failure
	finished      int64
}

// queueFind describes a job, or replies null if nothing is known of it.
func queueFind(tx *store.Tx, args []string) resp.Reply {
	s := jobSearch{tx: tx, list: args[1], id: args[2], generated: generatedJob(args[2])}
	s.record, s.isKept = chosenIDsOf(tx, s.list).get(s.id)
	for _, search := range []func() (foundJob, bool){s.finished, s.hidden, s.ready, s.dead, s.removed} {
		if found, ok := search(); ok {
			return found.reply()
		}
	}
	return resp.Null
}

func (s jobSearch) finished() (foundJob, bool) {
	return foundJob{job: s.keptJob(), state: "finished", finished: s.record.finished}, s.record.finished != 0
}

// removed is for a job that has left the queue in some other way than by its success.
func (s jobSearch) removed() (foundJob, bool) {
	return foundJob{job: s.keptJob(), state: "removed"}, s.isKept
}

func (s jobSearch) keptJob() job { return job{enqueued: s.record.enqueued, chosen: s.id} }

func (s jobSearch) hidden() (found foundJob, ok bool) {
	items, _ := s.tx.Reserved().Hash(itemsPrefix + s.list)
	items.Each(func(ticket, text string) bool {
		i := parseItem(text)
		if ok = s.matches(i.job); ok {
			found = foundJob{job: i.job, state: i.state(), tries: i.tries, worker: i.worker, value: i.value}
			found.ticket, _ = strconv.ParseUint(ticket, 10, 64)
			found.reason = lastFailure(records.Of(s.tx, s.list), i.job).reason
		}
		return !ok
	})
	return found, ok
}

func (s jobSearch) ready() (foundJob, bool) {
	l, t, at := s.inList(s.list)
	if l == nil {
		return foundJob{}, false
	}
	reason := lastFailure(records.Of(s.tx, s.list), t.job).reason
	return foundJob{job: t.job, state: "ready", position: l.Len() - at, tries: t.tries, value: l.At(at), reason: reason}, true
}

func (s jobSearch) dead() (foundJob, bool) {
	name, named := core.DeadLetterKey(s.list)
	if !named {
		return foundJob{}, false
	}
	s.tx.Need(store.NeedsKey, name)
	l, t, at := s.inList(name)
	if l == nil {
		return foundJob{}, false
	}
	f := lastFailure(records.OfElements(s.tx, name), t.job)
	return foundJob{job: t.job, state: "dead", ticket: f.ticket, tries: f.tries, worker: f.worker, value: l.At(at), reason: f.reason}, true
}

// inList returns a list with the tag and index of the job in it, or nil if the job is not there.
func (s jobSearch) inList(key string) (l *store.List, t tag, at int) {
	l, _ = s.tx.List(key) // nil if the key has another type
	l.RangeTags(0, l.Len(), func(text string) bool {
		if t = parseTag(text); s.matches(t.job) {
			return false
		}
		at++
		return true
	})
	if at == l.Len() {
		return nil, tag{}, 0
	}
	return l, t, at
}

// lastFailure returns the zero value if a log has no failure of a job.
func lastFailure(log records.Log, j job) failure {
	for at := range log.Len() {
		if f := parseFailure(log.At(at)); f.job == j {
			return f
		}
	}
	return failure{}
}

func (f foundJob) reply() resp.Reply {
	return resp.Map(append(f.appendFields(nil),
		resp.Bulk("state"), resp.Bulk(f.state),
		resp.Bulk("finished"), resp.Int(f.finished),
		resp.Bulk("position"), resp.Int(int64(f.position)),
		resp.Bulk("ticket"), resp.Int(int64(f.ticket)),
		resp.Bulk("worker"), resp.Bulk(f.worker),
		resp.Bulk("tries"), resp.Int(int64(f.tries)),
		resp.Bulk("error"), resp.Bulk(f.reason),
		resp.Bulk("item"), resp.Bulk(f.value),
	)...)
}
