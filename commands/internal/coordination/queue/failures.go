package queue

import (
	"strconv"

	"coordd/commands/core"
	"coordd/commands/glob"
	"coordd/commands/internal/coordination/listing"
	"coordd/commands/internal/coordination/records"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/internal/varint"
	"coordd/resp"
	"coordd/store"
)

// From feature version 7, each failed delivery adds a record to the log of its queue. The log is deleted
// with the queue's registration.
const (
	maxFailures    = 1000 // of one queue
	maxWorkerBytes = 256
	maxItemBytes   = 256

	// At feature version 7.
	sharedFailures = 50_000 // are divided among the queues of a group's database
	minShares      = 16     // leave room for queues that come later
)

// The reasons that no worker gives.
const (
	reasonTimeout   = "the reservation expired: its worker died, hung or lost its connection"
	reasonNoTries   = "it had no try left under the MAXTRIES of this worker"
	reasonWrongType = "the queue's key has another type"
)

// failure is one failed delivery.
type failure struct {
	ticket, tries uint64
	time          int64 // Unix ms
	worker        string
	reason        string
	value         string // only the beginning, once it is stored
	size          uint64 // of the whole value
	digest        uint64 // of the whole value; stored only for a dead letter without a job
	job           job
}

func newFailure(tx *store.Tx, ticket string, i item, reason string) failure {
	id, _ := strconv.ParseUint(ticket, 10, 64)
	return failure{ticket: id, tries: i.tries, time: tx.Now(), worker: i.worker, reason: reason, value: i.value, size: uint64(len(i.value)), job: i.job}
}

// moreMark, which no ticket begins with, precedes a string at the start of a record. That begins with the job.
const moreMark = 0

func (f failure) record() records.Record {
	var data []byte
	if f.job.exists() {
		data = varint.AppendBytes([]byte{moreMark}, f.job.append(nil))
	}
	data = varint.AppendUints(data, f.ticket, f.tries, f.size, f.digest)
	data = varint.AppendBytes(data, records.Cut(f.worker, maxWorkerBytes))
	return records.Record{Time: f.time, Reason: f.reason, Data: string(data) + records.Cut(f.value, maxItemBytes)}
}

func parseFailure(r records.Record) failure {
	f, text := failure{time: r.Time, reason: r.Reason}, r.Data
	if text[0] == moreMark {
		size, more := handler.MustCutUvarint(text[1:])
		f.job, _ = cutJob(more)
		text = more[size:]
	}
	var workerSize uint64
	for _, n := range []*uint64{&f.ticket, &f.tries, &f.size, &f.digest, &workerSize} {
		*n, text = handler.MustCutUvarint(text)
	}
	f.worker, f.value = text[:workerSize], text[workerSize:]
	return f
}

func (f failure) reply(tx *store.Tx) resp.Reply {
	const mostFields = 9
	fields := append(make([]resp.Reply, 0, 2*mostFields),
		resp.Bulk("ticket"), resp.Int(int64(f.ticket)),
		resp.Bulk("time"), resp.Int(f.time),
		resp.Bulk("worker"), resp.Bulk(f.worker),
		resp.Bulk("tries"), resp.Int(int64(f.tries)),
		resp.Bulk("error"), resp.Bulk(f.reason),
		resp.Bulk("item"), resp.Bulk(f.value),
		resp.Bulk("item-bytes"), resp.Int(int64(f.size)),
	)
	if hasIdentities(tx) {
		fields = f.job.appendFields(fields)
	}
	return resp.Map(fields...)
}

// failureLimit returns how many failures each queue keeps now.
func failureLimit(tx *store.Tx) int {
	if hasOneBound(tx) {
		return max(1, min(maxFailures, records.Affordable(tx)))
	}
	_, queues := tx.Reserved().Size(registryKey)
	share := min(sharedFailures, records.Affordable(tx)) / max(minShares, queues)
	return max(1, min(maxFailures, share))
}

func logFailure(tx *store.Tx, list string, f failure) {
	if tx.FeatureVersion() >= features.V7 {
		failuresOf(tx, list).add(f, failureLimit(tx))
		addOutcomes(tx, list, outcomes{failed: 1})
	}
}

// trimFailures applies the limits to a queue's log, and brings the index of both its logs up to date.
func trimFailures(tx *store.Tx, list string) {
	log := failuresOf(tx, list)
	if log.Len() > 0 {
		log.Trim(failureLimit(tx), tx.Now()-retention)
	}
	log.index()
	dead, _ := core.DeadLetterKey(list)
	deadFailuresOf(tx, dead).index()
}

// loggedFailure returns how the delivery of a parked item has ended, as far as that is still known.
func loggedFailure(tx *store.Tx, list, ticket string, i item) failure {
	f, log := newFailure(tx, ticket, i, ""), records.Of(tx, list)
	for at := range log.Len() {
		if logged := parseFailure(log.At(at)); logged.ticket == f.ticket {
			f.time, f.reason = logged.time, logged.reason
			break
		}
	}
	return f
}

// failedScan lists a queue's log. MATCH applies to the beginning of the item that was kept.
func failedScan(tx *store.Tx, args []string) resp.Reply {
	o, refusal := listing.Parse(args[1:])
	if refusal.IsError() {
		return refusal
	}
	_, _ = tx.Reserved().Hash(itemsPrefix + args[1]) // the lookup ends expired reservations
	log, values := records.Of(tx, args[1]), glob.NewMatcher(tx, o.Pattern)
	found := handler.NewReply(tx, resp.ArrayKind, 0)
	from, to, next := pageAtOffset(o, log.Len())
	for at := from; at < to; at++ {
		if f := parseFailure(log.At(at)); values.Fits(f.value) {
			found.Add(f.reply(tx))
		}
	}
	return values.Reply(handler.ScanReply(next, found.Reply().Elems))
}

// pageAtOffset returns the bounds of a page whose cursor is the number of earlier elements, and the next cursor.
func pageAtOffset(o handler.ScanOptions, length int) (from, to int, next uint64) {
	from = int(min(o.Cursor, uint64(length)))
	to = min(from+o.Count, length)
	if to < length {
		next = uint64(to)
	}
	return from, to, next
}
