package block

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands/core"
	"coordd/internal/hiddenkey"
	"coordd/store"
)

// escrow is the result of a blocking command that has run but is not delivered yet.
// The waiter keeps its record, but is in no wait queue.
type escrow struct {
	place     string  // of the waiter
	sequence  string  // 8 bytes; orders all escrows
	index     uint64  // of the entry in which the command ran
	confirmed bool    // the client has been seen connected since
	queues    []Queue // of the keys that the command changed
}

// The keys of escrows. They are part of the snapshot format.
//
//	e<place>              an escrow
//	u<place>              its reply, in Wire form
//	h<db><class>0<key>    sorted set of sequence, place: the escrows of a queue
//	b<place>              its undo, kept until the node has handed the reply over
//
// They are in store.Waiting, except for an undo from before feature version 9 (undo_state.go).
const (
	escrowPrefix      = "e"
	escrowReplyPrefix = "u"
	chainPrefix       = "h"
	undoPrefix        = hiddenkey.UndoPrefix
)

func encodeRecord(fields []string) string { return string(core.EncodeCommand(nil, 0, fields)) }

func parseRecord(text string) []string {
	_, fields, err := core.DecodeCommand([]byte(text))
	if err != nil {
		panic("waiters: corrupt escrow record: " + err.Error())
	}
	return fields
}

// escrows accesses the escrow records in store.Waiting.
type escrows struct{ tx *store.Tx }

// get returns the escrow of a waiter, or nil.
func (es escrows) get(place string) *escrow {
	text, ok, _ := es.tx.Get(escrowPrefix + place)
	if !ok {
		return nil
	}
	return parseEscrow(place, text)
}

func parseEscrow(place, text string) *escrow {
	f := parseRecord(text)
	e := &escrow{place: place, sequence: f[0], index: parseDecimal(f[1]), confirmed: f[2] == "true"}
	for _, name := range f[3:] {
		e.queues = append(e.queues, parseQueue(name))
	}
	return e
}

func (es escrows) put(e *escrow) { es.tx.Set(escrowPrefix+e.place, e.encode()) }

func (e *escrow) encode() string {
	fields := []string{e.sequence, decimal(e.index), strconv.FormatBool(e.confirmed)}
	for _, q := range e.queues {
		fields = append(fields, q.name())
	}
	return encodeRecord(fields)
}

func (es escrows) add(e *escrow, wire string) {
	es.put(e)
	es.tx.Set(escrowReplyPrefix+e.place, wire)
	for _, q := range e.queues {
		openSet(es.tx, chainPrefix+q.name()).Put(e.sequence+e.place, 0)
	}
}

// remove deletes an escrow, but not its undo, and returns the reply.
func (es escrows) remove(e *escrow) (wire string) {
	wire, _, _ = es.tx.Get(escrowReplyPrefix + e.place)
	es.tx.Delete(escrowReplyPrefix + e.place)
	es.tx.Delete(escrowPrefix + e.place)
	for _, q := range e.queues {
		openSet(es.tx, chainPrefix+q.name()).Remove(e.sequence + e.place)
	}
	return wire
}

// oldest returns the first escrow of a queue, or nil.
func (es escrows) oldest(q Queue) *escrow {
	chain := readSet(es.tx, chainPrefix+q.name())
	if chain.Len() == 0 {
		return nil
	}
	m, _ := chain.At(0)
	return es.get(m[8:])
}

// anyAt reports whether one of the queues has an escrow from entry index or earlier.
func (es escrows) anyAt(qs []Queue, index uint64) bool {
	return slices.ContainsFunc(qs, func(q Queue) bool {
		e := es.oldest(q)
		return e != nil && e.index <= index
	})
}

// withDependents returns the given escrows and, transitively, all later ones that
// share a queue with them, newest first.
func (es escrows) withDependents(roots []*escrow) []*escrow {
	all, seen := slices.Clone(roots), map[string]bool{}
	for _, e := range roots {
		seen[e.place] = true
	}
	scanned := map[Queue]int{} // counted from the end of the chain
	for i := 0; i < len(all); i++ {
		for _, q := range all[i].queues {
			chain := readSet(es.tx, chainPrefix+q.name())
			for from := chain.SeekLex(all[i].sequence, false); chain.Len()-scanned[q] > from; scanned[q]++ {
				if m, _ := chain.At(chain.Len() - scanned[q] - 1); !seen[m[8:]] {
					seen[m[8:]] = true
					all = append(all, es.get(m[8:]))
				}
			}
		}
	}
	slices.SortFunc(all, func(a, b *escrow) int { return strings.Compare(b.sequence, a.sequence) })
	return all
}
