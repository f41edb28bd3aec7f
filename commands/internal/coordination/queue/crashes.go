package queue

import (
	"coordd/commands/internal/coordination/records"
	"coordd/commands/internal/handler"
	"coordd/internal/varint"
	"coordd/store"
)

// A worker that sends SUSPECTS or CRASHES wants to hear of an item whose crash was its last. That worker is dead by then, so the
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
	case i.spared:
		return i.maxTries != 0 && i.timeouts+1 >= maxCrashes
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
	i.reports, i.alone, i.spared = false, false, false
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
	i.timeouts, i.alone = timeouts, false
	delayRandomly(tx, list, ticket, i, firstBackoff<<(timeouts-isolatingTimeouts))
}

// With CRASHES, an item is delayed from its second crash in a row, and given up at maxCrashes. Two that
// crash together each time are given up together, so it takes many delays that are far longer than a restart.
const (
	firstDelayedCrash = 2
	maxCrashes        = 12
)

// spare returns an item that was reserved with CRASHES and has timed out, without using a try.
func spare(tx *store.Tx, list, ticket string, i item, last failure) {
	i.history = history{tries: i.tries - 1, timeouts: min(i.timeouts+1, maxCrashes-1)}
	if i.timeouts >= firstDelayedCrash {
		delayRandomly(tx, list, ticket, i, firstBackoff<<(i.timeouts-firstDelayedCrash))
		return
	}
	i.back = false
	requeue(tx, list, ticket, i, "lapse", last)
}

// delayRandomly hides an item for up to so many ms.
func delayRandomly(tx *store.Tx, list, ticket string, i item, longest uint64) {
	i.delayed, i.since = true, tx.Now()
	items, _ := tx.Reserved().MakeHash(itemsPrefix + list)
	putItem(tx, items, ticket, i)
	items.SetMemberExpiry(ticket, tx.ExpiryIn(store.LogClock, int64(1+hashItem(ticket)%longest)))
}

// takeReport returns the oldest unreported crash whose item is still a dead letter.
func takeReport(tx *store.Tx, list string) (ticket uint64, report item, ok bool) {
	name, dead, refusal := deadLettersOf(tx, list)
	if refusal.IsError() {
		return 0, report, false
	}
	r, _ := registrationOf(tx, list)
	for r.unreported != "" && !ok {
		ticket, r.unreported = handler.MustCutUvarint(r.unreported)
		report, ok = reportOf(tx, records.OfElements(tx, name), dead, ticket)
	}
	putRegistration(tx, list, r, registryTimeout)
	return ticket, report, ok
}

func reportOf(tx *store.Tx, log records.Log, dead *store.List, ticket uint64) (report item, ok bool) {
	for at := range log.Len() {
		f := parseFailure(log.At(at))
		if f.ticket != ticket {
			continue
		}
		dead.RangeItems(0, min(at+1, dead.Len()), func(letter store.Item) bool { // no more items are newer than records are
			if uint64(len(letter.Value)) != f.size {
				return true
			}
			if ok = pairingKey(tx, letter) == f.pairingKey(); ok {
				report = item{history: history{tries: f.tries}, job: f.job, value: letter.Value}
			}
			return !ok
		})
		break
	}
	return report, ok
}
