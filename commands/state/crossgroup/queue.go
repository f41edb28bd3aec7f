package crossgroup

import (
	"encoding/binary"
	"math"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/store"
)

// The queues are a table of reader-writer locks, one for each core.HoldName. A record enters all
// its queues in one step and with one position, so those of a group cannot wait in a circle.
//
// The oldest request comes first. In arrival order, a request would go to the back in each group, and
// again after each slot move and each undeclared key, and could time out while later ones are served.
//
// A transaction locks its keys exclusively and commands.AllKeys shared. A barrier locks AllKeys
// exclusively. A crossgroup.Place locks keys shared: it keeps later transactions out, but no plain command. It goes
// ahead of those that wait, so a plain command waits for one hold at most.

// mode is the first byte of a member of a queue. Position and ID follow.
type mode string

const (
	shared    mode = "s"
	exclusive mode = "x"

	memberHead = 9
	noPosition = math.MaxUint64
	granted    = 0 // the position of a record that no longer waits
)

// position returns the place of a request that began age milliseconds ago. The revision breaks ties.
func position(tx *store.Tx, age int64) uint64 {
	const tieBits = 20
	return uint64(max(1, tx.Clocks().LogTime()-age))<<tieBits | tx.NextRevision()&(1<<tieBits-1)
}

type lock struct {
	name string
	mode mode
}

func (r *Record) locks() (locks []lock) {
	if r.Batch {
		for _, name := range r.Queued {
			locks = append(locks, lock{name, exclusive})
		}
		return append(locks, lock{commands.AllKeys, shared})
	}
	for _, name := range r.Awaits {
		if name == commands.AllKeys {
			return []lock{{name, exclusive}}
		}
		locks = append(locks, lock{name, shared})
	}
	if len(locks) > 0 && r.V4 {
		return append(locks, lock{commands.AllKeys, shared})
	}
	if r.All && r.V4 {
		return []lock{{commands.AllKeys, exclusive}}
	}
	if len(locks) > 0 || r.Phase == Applied && r.Once == "" {
		return locks
	}
	for _, key := range r.heldKeys() {
		locks = append(locks, lock{core.HoldName(key), exclusive})
	}
	if r.All {
		return append(locks, lock{commands.AllKeys, exclusive})
	}
	return append(locks, lock{commands.AllKeys, shared})
}

func (r *Record) member(m mode) string {
	return string(binary.BigEndian.AppendUint64([]byte(m), r.Seq)) + r.ID
}

// queue is a sorted set of members, or nil.
type queue struct{ *store.ZSet }

func (rs records) queue(name string) queue {
	z, _ := rs.db.ZSet(queuePrefix + name)
	return queue{z}
}

// each visits the members of a mode in order, while f returns true.
func (q queue) each(m mode, f func(seq uint64, id string) bool) {
	q.Range(q.SeekLex(string(m), false), q.Len(), func(member string, _ float64) bool {
		return strings.HasPrefix(member, string(m)) && f(binary.BigEndian.Uint64([]byte(member[1:memberHead])), member[memberHead:])
	})
}

// first returns the earliest member of a mode, or noPosition.
func (q queue) first(m mode) (seq uint64, id string) {
	seq = noPosition
	q.each(m, func(s uint64, i string) bool {
		seq, id = s, i
		return false
	})
	return seq, id
}

// ready reports whether no earlier record conflicts with r, which need not be in the queues.
func (rs records) ready(r *Record) bool {
	for _, l := range r.locks() {
		q := rs.queue(l.name)
		writer, _ := q.first(exclusive)
		reader, _ := q.first(shared)
		if writer < r.Seq || l.mode == exclusive && reader < r.Seq {
			return false
		}
	}
	return true
}

func (rs records) enqueue(r *Record) {
	for _, l := range r.locks() {
		z, _ := rs.db.MakeZSet(queuePrefix + l.name)
		z.Put(r.member(l.mode), 0)
	}
}

// promote moves a record to the front of its queues, where older requests cannot overtake it.
func (rs records) promote(r *Record) {
	for _, l := range r.locks() {
		z, _ := rs.db.MakeZSet(queuePrefix + l.name)
		z.Remove(r.member(l.mode))
	}
	r.Seq = granted
	rs.enqueue(r)
}

// dequeue also emits a Turn for the records that may be ready now.
func (rs records) dequeue(r *Record) {
	var next []string
	for _, l := range r.locks() {
		z, _ := rs.db.MakeZSet(queuePrefix + l.name)
		z.Remove(r.member(l.mode))
		writer, id := queue{z}.first(exclusive)
		if reader, _ := (queue{z}).first(shared); writer < reader {
			next = append(next, id)
		} else if l.mode == exclusive {
			queue{z}.each(shared, func(seq uint64, id string) bool {
				if seq < writer {
					next = append(next, id)
				}
				return seq < writer
			})
		}
	}
	if next != nil {
		rs.db.Emit(&Turn{next})
	}
}

// Turn is an effect: these records should ask again.
type Turn struct{ IDs []string }

func (t *Turn) fields(c *codec) { c.texts(&t.IDs) }

// EffectName names the effect for nodes without a replica.
func (*Turn) EffectName() string { return "crossgroup.turn" }

// AppendBinary implements encoding.BinaryAppender.
func (t *Turn) AppendBinary(b []byte) ([]byte, error) { return append(b, encode(t)...), nil }

// EffectDecoders returns the decoders of this package's effects, by name.
func EffectDecoders() map[string]func([]byte) (any, error) {
	return map[string]func([]byte) (any, error){
		new(Turn).EffectName(): func(b []byte) (any, error) { return decode[Turn](string(b)), nil },
	}
}
