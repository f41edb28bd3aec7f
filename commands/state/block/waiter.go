package block

import (
	"encoding/binary"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/store"
)

// waiter is the record of a client that waits.
type waiter struct {
	id      ID
	place   string // 8 bytes or, by commands.Turns, more; lower ones come first
	claimed uint64 // the entry last claimed or, with escrow, in which it timed out; 0: none
	db      int
	args    []string
}

// The keys of store.Waiting. They are part of the snapshot format.
//
//	w<place>                    a waiter, encoded like a command
//	r<place>                    its reply, in Wire form, until its node has acknowledged it;
//	                            from feature version 2 on, after its home slot in 8 bytes
//	o<origin>                   sorted set of start, number, place: the index of a node's clients
//	q<db><key>                  sorted set of class, 0, place: the queues of a key
//	m<db><class>0<key>          the mark of a queue that has data: since, asked
//	s<db><class>0<key>          sorted set of the queues to serve again after that one
const (
	waiterPrefix    = "w"
	replyPrefix     = "r"
	originPrefix    = "o"
	queuePrefix     = "q"
	markPrefix      = "m"
	followersPrefix = "s"
)

func encodeUint(n uint64) string { return string(binary.BigEndian.AppendUint64(nil, n)) }

func decodeUint(s string) uint64 { return binary.BigEndian.Uint64([]byte(s[:8])) }

// encode leaves out the place, which is in the key.
func (w *waiter) encode() string {
	head := append(w.id.fields(), decimal(w.claimed))
	return string(core.EncodeCommand(nil, w.db, append(head, w.args...)))
}

// parseWaiter is the inverse of encode.
func parseWaiter(place, text string) *waiter {
	db, args, err := core.DecodeCommand([]byte(text))
	if err != nil || len(args) < 5 {
		panic("waiters: the record of a waiter does not parse")
	}
	return &waiter{
		id:    parseID(args),
		place: place, claimed: parseDecimal(args[3]), db: db, args: args[4:],
	}
}

func decimal(n uint64) string { return strconv.FormatUint(n, 10) }

// parseDecimal reads a number that this package wrote; anything else is 0.
func parseDecimal(s string) uint64 {
	n, _ := strconv.ParseUint(s, 10, 64)
	return n
}

// places accesses the records of clients in store.Waiting.
type places struct{ tx *store.Tx }

// find returns the place of a client that waits or has a kept reply, or "".
func (p places) find(id ID) string {
	index := p.indexOf(id.Origin)
	member := indexed{id: id}.member()
	at := index.SeekLex(member, false)
	if at == index.Len() {
		return ""
	}
	m, _ := index.At(at)
	if !strings.HasPrefix(m, member) {
		return ""
	}
	return m[len(member):]
}

// indexOf returns the index of a node's clients, or nil if it has none.
func (p places) indexOf(origin string) *store.ZSet { return readSet(p.tx, originPrefix+origin) }

// indexed is a member of such an index.
type indexed struct {
	id    ID
	place string
}

func (c indexed) member() string { return encodeUint(c.id.Start) + encodeUint(c.id.Number) + c.place }

func parseIndexed(origin, member string) indexed {
	return indexed{ID{origin, decodeUint(member), decodeUint(member[8:])}, member[16:]}
}

// clientsOf returns the clients of a node's starts before one.
func (p places) clientsOf(origin string, before uint64) (clients []indexed) {
	index := p.indexOf(origin)
	index.Range(0, index.SeekLex(encodeUint(before), false), func(member string, _ float64) bool {
		clients = append(clients, parseIndexed(origin, member))
		return true
	})
	return clients
}

// waiting returns the record at a place, or nil if its client does not wait.
func (p places) waiting(place string) *waiter {
	text, ok, _ := p.tx.Get(waiterPrefix + place)
	if !ok {
		return nil
	}
	return parseWaiter(place, text)
}

// keptReply returns the reply that is kept for a place.
func (p places) keptReply(place string) (wire string, ok bool) {
	wire, ok, _ = p.tx.Get(replyPrefix + place)
	if hasSlot(wire) {
		wire = wire[8:]
	}
	return wire, ok
}

// hasSlot reports whether a kept reply begins with a slot. No Wire form begins with 0.
func hasSlot(kept string) bool { return strings.HasPrefix(kept, "\x00") }

func (p places) put(w *waiter) { p.tx.Set(waiterPrefix+w.place, w.encode()) }

// nextPlace returns a place behind all earlier ones.
func (p places) nextPlace() string { return encodeUint(p.tx.NextToken()) }

// add records a waiter that has a place.
func (p places) add(w *waiter) {
	p.put(w)
	p.index(w.id, w.place)
	p.attach(w)
}

// attach lets the lease of LEASE DO, and the repeats of ONCE, find a waiter.
func (p places) attach(w *waiter) {
	if id := commands.DecodeRequest(w.args).Lease; id != "" {
		p.tx.Attachments().AddWaiter(id, w.place)
	}
	if r, ok := w.once(); ok {
		p.tx.Set(oncePrefix+r.ID(), w.place)
	}
}

// detach reverts attach, before the waiter's record is deleted.
func (p places) detach(place string) {
	w := p.waiting(place)
	if w == nil {
		return
	}
	if id := commands.DecodeRequest(w.args).Lease; id != "" && p.tx.On(store.Leases).Len() > 0 {
		p.tx.Attachments().RemoveWaiter(id, place)
	}
	if r, ok := w.once(); ok {
		p.tx.Delete(oncePrefix + r.ID())
	}
}

// index lets find return a place.
func (p places) index(id ID, place string) {
	openSet(p.tx, originPrefix+id.Origin).Put(indexed{id, place}.member(), 0)
}

// keep puts a reply in the place of a waiter.
func (p places) keep(place string, slot uint16, wire string) {
	if p.tx.FeatureVersion() >= features.V2 {
		wire = encodeUint(uint64(slot)) + wire
	}
	p.detach(place)
	p.tx.Delete(waiterPrefix + place)
	p.tx.Set(replyPrefix+place, wire)
}

// drop deletes all records of a client.
func (p places) drop(id ID, place string) {
	p.detach(place)
	p.tx.Delete(waiterPrefix + place)
	p.tx.Delete(replyPrefix + place)
	dropUndo(p.tx, place)
	openSet(p.tx, originPrefix+id.Origin).Remove(indexed{id, place}.member())
}

// readSet returns a sorted set of store.Waiting, or nil.
func readSet(tx *store.Tx, key string) *store.ZSet {
	z, err := tx.ZSet(key)
	if err != nil {
		panic("waiters: " + err.Error())
	}
	return z
}

// openSet returns one for writing.
func openSet(tx *store.Tx, key string) *store.ZSet {
	z, err := tx.MakeZSet(key)
	if err != nil {
		panic("waiters: " + err.Error())
	}
	return z
}
