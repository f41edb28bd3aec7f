package lease

import (
	"math"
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

// expiryBudget is about how many leases and attachments one entry ends. A lease ends as a whole.
const expiryBudget = 500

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
	_, first := due.At(0)
	leases.SetAlarm(max(int64(first), tx.LeaseTime()+1))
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
	due, _ := leases.ZSet(dueKey)
	var ids []string
	budget := expiryBudget
	due.Range(0, due.Len(), func(id string, at float64) bool {
		if int64(at) > tx.LeaseTime() || budget <= 0 {
			leases.SetAlarm(max(int64(at), tx.LeaseTime()+1))
			return false
		}
		ids, budget = append(ids, id), budget-1-tx.Attachments().Count(id)
		return true
	})
	h.end(tx, ids...)
	tx.Done()
}

// end ends leases that this group keeps.
func (h *handlers) end(tx *store.Tx, ids ...string) {
	if len(ids) == 0 {
		return
	}
	h.release(tx, ids)
	for _, id := range ids {
		forget(tx, id)
	}
	tx.Emit(ended{commands.EncodeCommand(nil, 0, ids)})
}

// release ends what is attached to leases in this group. Waiters leave first, so that none of them
// is granted what the others held.
func (h *handlers) release(tx *store.Tx, ids []string) {
	attachedTo := func() (waiters []string, others []store.Attachment) {
		for _, id := range ids {
			for _, a := range tx.Attachments().Of(id, math.MaxInt) {
				if a.Kind == store.AttachedWaiter {
					waiters = append(waiters, a.Name)
				} else {
					others = append(others, a)
				}
			}
		}
		return waiters, others
	}
	waiters, others := attachedTo()
	if len(waiters) > 0 {
		h.FailWaiters(tx, waiters, resp.Error("NOLEASE the lease ended while the command was waiting"))
		_, others = attachedTo() // reverting a waiter's command detaches what it took
	}
	tx.Attachments().Expire(others)
}
