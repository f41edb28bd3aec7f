package lease

import (
	"strconv"

	"coordd/commands"
	"coordd/resp"
	"coordd/store"
)

// Keys in store.Leases, beside those of the store. They are part of the snapshot format.
//
//	<id>    the record, encoded like a command
//	due     sorted set of IDs by deadline on the lease clock
//	outbox  list of the leases in released slots: ID, record and time left of each
const (
	dueKey    = "due"
	outboxKey = "outbox"
)

// Leases that are due end in batches, each lease as a whole. The interval between batches leaves time
// for clients, and keeps a leader from running ahead of the followers that serve their reads.
const (
	batchLeases      = 128
	batchAttachments = 1000
	batchInterval    = 3 // ms
)

type record struct {
	ttl        int64 // ms
	user, name string
}

func (r record) encode() string {
	return string(commands.EncodeCommand(nil, 0, []string{strconv.FormatInt(r.ttl, 10), r.user, r.name}))
}

// isID keeps clients' arguments away from the other keys of the database.
func isID(text string) bool {
	n, ok := commands.ParseInt(text)
	return ok && n >= 0
}

// find returns the record of a lease that this group keeps.
func find(tx *store.Tx, id string) (r record, ok bool) {
	text, ok, _ := tx.On(store.Leases).Get(id)
	if !ok {
		return r, false
	}
	_, fields, err := commands.DecodeCommand([]byte(text))
	if err != nil || len(fields) != 3 {
		panic("lease: corrupt record of lease " + id)
	}
	r.ttl, _ = commands.ParseInt(fields[0])
	r.user, r.name = fields[1], fields[2]
	return r, true
}

// Count returns the number of leases that a group keeps.
func Count(tx *store.Tx) int {
	due, _ := tx.On(store.Leases).ZSet(dueKey)
	return due.Len()
}

// schedule makes a lease end ms from now.
func schedule(tx *store.Tx, id string, ms int64) {
	leases, at := tx.On(store.Leases), tx.LeaseTime()+ms
	due, _ := leases.MakeZSet(dueKey)
	due.Put(id, float64(at))
	leases.SetAlarm(max(at, tx.LeaseTime()+1))
}

// timeLeft is 0 for a lease that waits for its turn to end. Until then it can be renewed.
func timeLeft(tx *store.Tx, id string) int64 {
	due, _ := tx.On(store.Leases).ZSet(dueKey)
	at, _ := due.Score(id)
	return max(0, int64(at)-tx.LeaseTime())
}

// forget deletes a lease's record and deadline.
func forget(tx *store.Tx, id string) {
	leases := tx.On(store.Leases)
	leases.Delete(id)
	due, _ := leases.MakeZSet(dueKey)
	due.Remove(id)
}

// expire ends a bounded number of the leases that are due.
func (h *handlers) expire(tx *store.Tx) {
	leases := tx.On(store.Leases)
	if leases.Len() == 0 || leases.AlarmPending() {
		return
	}
	for ended, attachments := 0, 0; ; {
		ids, next := nextDue(tx)
		switch {
		case len(ids) == 0 && next != 0:
			leases.SetAlarm(next)
		case len(ids) == 0:
		case ended >= batchLeases || attachments >= batchAttachments:
			leases.SetAlarm(tx.LeaseTime() + batchInterval)
		default:
			ended, attachments = ended+len(ids), attachments+h.end(tx, ids...)
			continue
		}
		tx.Done()
		return
	}
}

// nextDue returns the first few leases that are due or, if there are none, the next deadline or 0.
func nextDue(tx *store.Tx) (ids []string, next int64) {
	due, _ := tx.On(store.Leases).ZSet(dueKey)
	ids = make([]string, 0, store.WarmAtOnce)
	due.Range(0, min(due.Len(), store.WarmAtOnce), func(id string, at float64) bool {
		if next = int64(at); next <= tx.LeaseTime() {
			ids = append(ids, id)
		}
		return next <= tx.LeaseTime()
	})
	return ids, next
}

// end ends leases that this group keeps, and returns how many attachments they had.
func (h *handlers) end(tx *store.Tx, ids ...string) (attachments int) {
	attachments = h.release(tx, ids)
	for _, id := range ids {
		forget(tx, id)
	}
	tx.Emit(ended{commands.EncodeCommand(nil, 0, ids)})
	return attachments
}

// release ends what is attached to leases in this group. Waiters leave first, so that none of them
// is granted what the others held.
func (h *handlers) release(tx *store.Tx, ids []string) (attachments int) {
	return tx.Attachments().Expire(ids, func(waiters []string) {
		h.FailWaiters(tx, waiters, resp.Error("NOLEASE the lease ended while the command was waiting"))
	})
}
