package queue

import (
	"coordd/internal/hiddenkey"
	"coordd/internal/varint"
	"coordd/store"
)

// chosenIDs are the IDs that a queue's producers have chosen lately: a hash in the companion database, whose
// fields expire. They are independent of their jobs, which can end sooner or later.
type chosenIDs struct {
	hidden *store.Tx
	key    string
}

func chosenIDsOf(tx *store.Tx, list string) chosenIDs {
	return chosenIDs{tx.Reserved(), hiddenkey.JobIDsPrefix + list}
}

// idRecord is the value of an ID, in Unix ms. Its encoding is part of the snapshot format.
type idRecord struct {
	enqueued int64 // tells its job from an earlier one with this ID
	finished int64 // or 0
}

func (r idRecord) encode() string {
	return string(varint.AppendUints(nil, uint64(r.enqueued), uint64(r.finished)))
}

func (c chosenIDs) get(id string) (r idRecord, ok bool) {
	records, _ := c.hidden.Hash(c.key)
	text, ok := records.Get(id)
	if !ok {
		return r, false
	}
	in := varint.Reader{Rest: []byte(text)}
	return idRecord{int64(in.Uint()), int64(in.Uint())}, true
}

// add keeps the ID of a job for some ms.
func (c chosenIDs) add(j job, ms int64) {
	records, _ := c.hidden.MakeHash(c.key)
	records.Set(j.chosen, idRecord{enqueued: j.enqueued}.encode())
	records.SetMemberExpiry(j.chosen, c.hidden.ExpiryIn(store.LogClock, ms))
}

// noteFinished records the success of a job, if it has a chosen ID that is still kept.
func noteFinished(tx *store.Tx, list string, j job) {
	if j.chosen == "" {
		return
	}
	c := chosenIDsOf(tx, list)
	if r, ok := c.get(j.chosen); ok && r.enqueued == j.enqueued {
		r.finished = tx.Now()
		records, _ := c.hidden.MakeHash(c.key)
		records.Put(j.chosen, r.encode())
	}
}
