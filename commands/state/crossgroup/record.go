package crossgroup

import (
	"slices"
	"strconv"

	"coordd/commands"
	"coordd/store"
)

// The keys of store.Transactions. They are part of the snapshot format.
//
//	records   hash of ID to record
//	epoch     the lowest epoch under which this group decides
//	flushes   how often the keyspace has been held for writing
//	batches   hash of the ID of a batch to the HoldNames of its keys
//	o<ID>     the outcome, at the decider
//	r<ID>     the replies of this group's part, for ONCE and for a coordinator that recovery has overtaken
//	q<name>   see queue
//
// The store keeps "all", "held", "pause", "stopped" and "deferred" there.
const (
	recordsKey    = "records"
	epochKey      = "epoch"
	flushesKey    = "flushes"
	batchesKey    = "batches"
	outcomePrefix = "o"
	repliesPrefix = "r"
	queuePrefix   = "q"
)

// Phase is how far a transaction has come in a group.
type Phase uint8

// The phases. The values are in snapshots.
const (
	Waiting Phase = iota // in the queues
	Holding
	Applied // its part has run; the record stays at the decider, and with kept replies
)

// Terms are what a transaction asks of a group, and which group decides it.
type Terms struct {
	ID      string
	Decider int
	Epoch   uint64   // of the decider, as the coordinator knows it
	Keys    []string // and channels, which keeps the order of messages
	All     bool     // no other transaction may hold anything, because of a call such as FLUSHDB
	Once    string   // commands.Request.Once, in the group that records the reply
	// Awaits makes it a crossgroup.Place: it waits for these commands.HoldNames, and never holds.
	Awaits []string

	// V4 selects the protocol of feature version 4. There All also keeps out plain commands.
	V4 bool
	// ReadOnly lets reads pass its holds.
	ReadOnly bool
	// Requests are the IDs of ONCE requests that it holds like keys.
	Requests []string
	// Batch says that it is only in the queues that Queued names; see batch_steps.go.
	Batch  bool
	Queued []string
}

// NewTerms returns those of a new transaction, without keys.
func NewTerms(id string, decider int, epoch uint64) Terms {
	return Terms{ID: id, Decider: decider, Epoch: epoch, V4: true}
}

// JoinWith makes t part of a transaction. What it holds or awaits stays.
func (t *Terms) JoinWith(transaction Terms) {
	t.ID, t.Decider, t.Epoch = transaction.ID, transaction.Decider, transaction.Epoch
	t.V4, t.ReadOnly = transaction.V4, transaction.ReadOnly
}

func (t *Terms) fields(c *codec) {
	c.text(&t.ID)
	number(c, &t.Decider)
	number(c, &t.Epoch)
	c.texts(&t.Keys)
	c.flags(&t.All, &t.V4, &t.ReadOnly, &t.Batch)
	c.text(&t.Once)
	c.texts(&t.Awaits)
	if t.V4 {
		c.texts(&t.Requests)
		c.texts(&t.Queued)
	}
}

// Record is a transaction's state in one group.
type Record struct {
	Version uint64 // rises with every step, which shows that the coordinator is alive
	Phase   Phase
	Seq     uint64 // its position in the queues
	HeldAt  int64  // log time
	Terms

	HeldRevision uint64 // at which it last got keys; from feature version 9
}

func (r *Record) fields(c *codec) {
	number(c, &r.Version)
	number(c, &r.Phase)
	number(c, &r.Seq)
	number(c, &r.HeldAt)
	r.Terms.fields(c)
	if c.optional(r.HeldRevision != 0) {
		number(c, &r.HeldRevision)
	}
}

// heldKeys returns what the store holds for a record. A ONCE request counts as a key, which keeps
// its repeats waiting.
func (r *Record) heldKeys() []string {
	if r.Once == "" {
		return append(slices.Clip(r.Keys), r.Requests...)
	}
	return append(slices.Clip(r.Keys), commands.DecodeOnce(r.Once).ID())
}

// records are the transactions of one group.
type records struct{ db *store.Tx }

func recordsOf(tx *store.Tx) records { return records{tx.On(store.Transactions)} }

// get returns nil if there is no such record.
func (rs records) get(id string) *Record {
	all, _ := rs.db.Hash(recordsKey)
	if text, ok := all.Get(id); ok {
		return decode[Record](text)
	}
	return nil
}

// Records returns all records of a group.
func Records(tx *store.Tx) (found []*Record) {
	all, _ := recordsOf(tx).db.Hash(recordsKey)
	all.Each(func(_, text string) bool {
		found = append(found, decode[Record](text))
		return true
	})
	return found
}

func (rs records) put(r *Record) {
	r.Version++
	rs.store(r)
}

// store is put for a change that is no sign of life.
func (rs records) store(r *Record) {
	all, _ := rs.db.MakeHash(recordsKey)
	all.Put(r.ID, encode(r))
}

func (rs records) delete(id string) {
	all, _ := rs.db.MakeHash(recordsKey)
	all.Remove(id)
	rs.db.Delete(outcomePrefix + id)
	rs.db.Delete(repliesPrefix + id)
}

func (rs records) text(key string) (text string, ok bool) {
	text, ok, _ = rs.db.Get(key)
	return text, ok
}

func (rs records) epoch() uint64 { return rs.counter(epochKey) }

func (rs records) counter(key string) uint64 {
	text, _ := rs.text(key)
	n, _ := strconv.ParseUint(text, 10, 64) // 0 if absent
	return n
}

func (rs records) raiseEpoch(above uint64) {
	if above >= rs.epoch() {
		rs.db.Set(epochKey, strconv.FormatUint(above+1, 10))
	}
}
