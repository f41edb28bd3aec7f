package lease

import (
	"strconv"

	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// Keys in store.Leases, beside those of the store. They are part of the snapshot format.
//
//	<id>    the record, encoded like a command; its deadline is in store.LeaseDeadlines
//
// Up to feature version 2, deadlines are kept apart and the store does not move records:
//
//	due     sorted set of IDs by deadline on the lease clock
//	outbox  list of the leases in released slots: ID, record and time left of each
const (
	dueKey    = "due"
	outboxKey = "outbox"
)

// Leases that are due end in batches, each lease as a whole. The interval between batches leaves time
// for clients, and keeps a leader from running ahead of the followers that serve their reads.
const (
	BatchSize        = 128
	batchAttachments = 1000
	batchInterval    = 3 // ms
)

type record struct {
	ttl        int64 // ms
	user, name string
}

func (r record) encode() string {
	return string(core.EncodeCommand(nil, 0, []string{strconv.FormatInt(r.ttl, 10), r.user, r.name}))
}

// isID keeps clients' arguments away from the other keys of the database.
func isID(text string) bool {
	n, ok := core.ParseInt(text)
	return ok && n >= 0
}

// find returns the record of a lease that this group keeps.
func find(tx *store.Tx, id string) (r record, ok bool) {
	text, ok, _ := tx.On(store.Leases).Get(id)
	if !ok {
		return r, false
	}
	_, fields, err := core.DecodeCommand([]byte(text))
	if err != nil || len(fields) != 3 {
		panic("leases: corrupt record of lease " + id)
	}
	r.ttl, _ = core.ParseInt(fields[0])
	r.user, r.name = fields[1], fields[2]
	return r, true
}

// Count returns the number of leases that a group keeps.
func Count(tx *store.Tx) int {
	if hasDueSet(tx) {
		return dueSet(tx).Len()
	}
	return tx.LeaseDeadlines().Count()
}

// schedule makes a lease end ms from now.
func schedule(tx *store.Tx, id string, ms int64) {
	leases := tx.On(store.Leases)
	at := tx.Clocks().LeaseTime() + ms
	if hasDueSet(tx) {
		due, _ := leases.MakeZSet(dueKey)
		due.Put(id, float64(at))
	} else {
		tx.LeaseDeadlines().Set(id, at)
	}
	leases.Alarm().Set(max(at, tx.Clocks().LeaseTime()+1))
}

// timeLeft is 0 for a lease that waits for its turn to end. Until then it can be renewed.
func timeLeft(tx *store.Tx, id string) int64 {
	at := tx.LeaseDeadlines().Get(id)
	if at == 0 {
		score, _ := dueSet(tx).Score(id)
		at = int64(score)
	}
	return max(0, at-tx.Clocks().LeaseTime())
}

// forget deletes a lease's record and deadline.
func forget(tx *store.Tx, id string) {
	leases := tx.On(store.Leases)
	leases.Delete(id)
	if hasDueSet(tx) {
		due, _ := leases.MakeZSet(dueKey)
		due.Remove(id)
	}
}

// expire ends a bounded number of the leases that are due.
func (h *handlers) expire(tx *store.Tx) {
	leases := tx.On(store.Leases)
	if leases.Len() == 0 {
		return
	}
	upgrade(tx)
	if leases.Alarm().Pending() {
		return
	}
	for ended, attachments := 0, 0; ; {
		switch next := nextDeadline(tx); {
		case next == 0:
		case tx.Clocks().LeaseDue(next) > tx.Clocks().LeaseTime():
			leases.Alarm().Set(next)
		case ended >= BatchSize || attachments >= batchAttachments:
			leases.Alarm().SetIn(batchInterval)
		default:
			ids := takeDue(tx)
			ended += len(ids)
			attachments += h.end(tx, ids, false)
			continue
		}
		tx.Done()
		return
	}
}

// nextDeadline returns the earliest deadline, or 0.
func nextDeadline(tx *store.Tx) int64 {
	if due := dueSet(tx); due.Len() > 0 {
		_, at := due.At(0)
		return int64(at)
	}
	_, at := tx.LeaseDeadlines().First()
	return at
}

// takeDue returns the first few leases that are due, which the caller must end.
func takeDue(tx *store.Tx) []string {
	if hasDueSet(tx) {
		return firstInDueSet(tx)
	}
	ids := make([]string, 0, store.WarmAtOnce)
	for len(ids) < cap(ids) {
		id, at := tx.LeaseDeadlines().First()
		if at == 0 || tx.Clocks().LeaseDue(at) > tx.Clocks().LeaseTime() {
			break
		}
		tx.LeaseDeadlines().Set(id, 0)
		ids = append(ids, id)
	}
	return ids
}

// end ends leases that this group keeps, and returns how many attachments they had.
func (h *handlers) end(tx *store.Tx, ids []string, revoked bool) (attachments int) {
	attachments = h.release(tx, ids, revoked)
	for _, id := range ids {
		forget(tx, id)
	}
	if revoked && tx.FeatureVersion() >= features.V7 {
		ids = MarkRevoked(ids)
	}
	tx.Emit(Ended{core.EncodeCommand(nil, 0, ids)})
	return attachments
}

// release ends what is attached to leases in this group. Waiters leave first, so that none of them
// is granted what the others held.
func (h *handlers) release(tx *store.Tx, ids []string, revoked bool) (attachments int) {
	end := tx.Attachments().Expire
	if revoked {
		end = tx.Attachments().Revoke
	}
	return end(ids, func(waiters []string) {
		h.FailWaiters(tx, waiters, resp.Error("NOLEASE the lease ended while the command was waiting"))
	})
}
