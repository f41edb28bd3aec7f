package queue

import (
	"coordd/commands/internal/coordination/records"
	"coordd/commands/internal/handler"
	"coordd/internal/varint"
	"coordd/resp"
	"coordd/store"
)

// A worker that sends SUSPECTS wants to hear of an item whose crash was its last. That worker is dead by then, so the
// queue's registration keeps the ticket of the dead letter, and the next such RESERVE reports it.

// The fourth element of an item in the reply to RESERVE.
const (
	runFreely = iota
	runAlone
	givenUp
)

// maxUnreportedBytes bounds the tickets in a registration. Crashes beyond it are not reported.
const maxUnreportedBytes = 1024

// hasCrashedForGood reports whether the timeout of an item is its last. i is as it was reserved.
func (i item) hasCrashedForGood() bool {
	switch {
	case !i.reports || i.maxTries == 0:
		return false
	case i.batched: // another item may be the cause, until backOff can separate them no further
		return i.isExhausted() && i.timeouts == maxBackoffTimeouts
	}
	return i.alone || i.isExhausted()
}

// giveUp is requeue for an item that has crashed for good.
func giveUp(tx *store.Tx, list, ticket string, i item, last failure) {
	i.maxTries = min(i.maxTries, i.tries) // so that it is exhausted
	i.reports, i.alone = false, false
	requeue(tx, list, ticket, i, "", last)
	if r, _ := registrationOf(tx, list); len(r.unreported) < maxUnreportedBytes {
		r.unreported += string(varint.AppendUints(nil, last.ticket))
		putRegistration(tx, list, r.usedNow(tx), registryTimeout)
	}
}

// The longest wait of backOff is 2 s after isolatingTimeouts, and doubles up to maxBackoffTimeouts.
const (
	firstBackoff       = 2000 // ms
	maxBackoffTimeouts = 12
)

// backOff delays a suspect that has crashed again without being given up. Items that share a crash would otherwise
// return together, and share the next one too. So each waits for a time of its own. i is as it was reserved.
func backOff(tx *store.Tx, list, ticket string, i item) {
	timeouts := min(i.timeouts+1, maxBackoffTimeouts)
	i = i.afterTimeout(tx)
	i.timeouts, i.since = timeouts, tx.Now()
	i.delayed, i.alone = true, false
	longest := uint64(firstBackoff) << (timeouts - isolatingTimeouts)
	items, _ := tx.Reserved().MakeHash(itemsPrefix + list)
	putItem(tx, items, ticket, i)
	items.SetMemberExpiry(ticket, tx.ExpiryIn(store.LogClock, int64(1+hashItem(ticket)%longest)))
}

// takeReport returns the oldest unreported crash whose item is still a dead letter.
func takeReport(tx *store.Tx, list string) (report resp.Reply, ok bool) {
	name, dead, refusal := deadLettersOf(tx, list)
	if refusal.IsError() {
		return report, false
	}
	r, _ := registrationOf(tx, list)
	for r.unreported != "" && !ok {
		var ticket uint64
		ticket, r.unreported = handler.MustCutUvarint(r.unreported)
		report, ok = reportOf(tx, records.OfElements(tx, name), dead, ticket)
	}
	putRegistration(tx, list, r, registryTimeout)
	return report, ok
}

func reportOf(tx *store.Tx, log records.Log, dead *store.List, ticket uint64) (report resp.Reply, ok bool) {
	for at := range log.Len() {
		f := parseFailure(log.At(at))
		if f.ticket != ticket {
			continue
		}
		dead.Range(0, min(at+1, dead.Len()), func(value string) bool { // no more items are newer than records are
			if uint64(len(value)) != f.size {
				return true
			}
			tx.Account().Spend(len(value) / hashedPerStep)
			if ok = hashItem(value) == f.digest; ok {
				report = resp.Array(resp.Int(int64(ticket)), resp.Bulk(value), resp.Int(int64(f.tries)), resp.Int(givenUp))
			}
			return !ok
		})
		break
	}
	return report, ok
}
