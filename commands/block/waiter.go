package block

import (
	"encoding/binary"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/store"
)

// waiterID names a client that waits: the node it is connected to, which start
// of that node, and a number that the node gave.
type waiterID struct {
	origin        string
	start, number uint64
}

// idFields is the length of waiterID.fields.
const idFields = 3

func (id waiterID) fields() []string {
	return []string{id.origin, decimal(id.start), decimal(id.number)}
}

func parseID(f []string) waiterID { return waiterID{f[0], parseDecimal(f[1]), parseDecimal(f[2])} }

// waiter is a client's record in the queue.
type waiter struct {
	id      waiterID
	place   string // 8 bytes or, by commands.Turns, more; lower ones come first
	claimed uint64 // the entry last claimed or, with escrow, in which it timed out; 0: none
	db      int
	args    []string
}

// The keys of store.Waiting. The values are in snapshots and never change.
//
//	w<place>                    a waiter, in the form of a command of the log
//	r<place>                    what it was served, in Wire form, until its node has it;
//	                            from feature version 2 on, after its home slot in 8 bytes
//	o<origin>                   sorted set of start, number, place: all of the two above
//	q<db><key>                  sorted set of class, 0, place: the queues of a key
//	m<db><class>0<key>          the mark of a queue that has something: since, asked
//	s<db><class>0<key>          sorted set of queues to look at again after that one
const (
	waiterPrefix = "w"
	replyPrefix  = "r"
	originPrefix = "o"
	queuePrefix  = "q"
	markPrefix   = "m"
	laterPrefix  = "s"
)

func number(n uint64) string { return string(binary.BigEndian.AppendUint64(nil, n)) }

func parseNumber(s string) uint64 { return binary.BigEndian.Uint64([]byte(s[:8])) }

// encode is the waiter as a value of the state, without its place.
func (w *waiter) encode() string {
	head := []string{w.id.origin, decimal(w.id.start), decimal(w.id.number), decimal(w.claimed)}
	return string(commands.EncodeCommand(nil, w.db, append(head, w.args...)))
}

// parseWaiter reads what encode wrote. Only rows.go writes it: what does not
// parse is a broken invariant.
func parseWaiter(place, text string) *waiter {
	db, args, err := commands.DecodeCommand([]byte(text))
	if err != nil || len(args) < 5 {
		panic("block: the record of a waiter does not parse")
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

// places are the hidden database's records of who waits and who was served.
type places struct{ tx *store.Tx }

// find is the place of a client that waits or whose reply is kept, "" if it is
// neither.
func (p places) find(id waiterID) string {
	mine := p.of(id.origin)
	member := number(id.start) + number(id.number)
	at := mine.SeekLex(member, false)
	if at == mine.Len() {
		return ""
	}
	m, _ := mine.At(at)
	if !strings.HasPrefix(m, member) {
		return ""
	}
	return m[len(member):]
}

// of are all places of a node, by start, then number; nil if there are none.
func (p places) of(origin string) *store.ZSet { return sorted(p.tx, originPrefix+origin) }

// waiting is the record at a place; nil if its client does not wait.
func (p places) waiting(place string) *waiter {
	text, ok, _ := p.tx.Get(waiterPrefix + place)
	if !ok {
		return nil
	}
	return parseWaiter(place, text)
}

// served is the reply that is kept for a place.
func (p places) served(place string) (wire string, ok bool) {
	wire, ok, _ = p.tx.Get(replyPrefix + place)
	if hasSlot(wire) {
		wire = wire[8:]
	}
	return wire, ok
}

// hasSlot reports whether a kept reply begins with a slot. No Wire form begins with 0.
func hasSlot(kept string) bool { return strings.HasPrefix(kept, "\x00") }

func (p places) put(w *waiter) { p.tx.Set(waiterPrefix+w.place, w.encode()) }

// behindAll is a place behind all that were ever given.
func (p places) behindAll() string { return number(p.tx.NextToken()) }

// add records a waiter that has got its place.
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
func (p places) index(id waiterID, place string) {
	opened(p.tx, originPrefix+id.origin).Put(number(id.start)+number(id.number)+place, 0)
}

// keep puts a reply in the place of a waiter.
func (p places) keep(place string, slot uint16, wire string) {
	if p.tx.FeatureVersion() >= store.FeatureV2 {
		wire = number(uint64(slot)) + wire
	}
	p.detach(place)
	p.tx.Delete(waiterPrefix + place)
	p.tx.Set(replyPrefix+place, wire)
}

// drop forgets a place.
func (p places) drop(id waiterID, place string) {
	p.detach(place)
	p.tx.Delete(waiterPrefix + place)
	p.tx.Delete(replyPrefix + place)
	dropUndo(p.tx, place)
	opened(p.tx, originPrefix+id.origin).Remove(number(id.start) + number(id.number) + place)
}

// sorted is a sorted set of the hidden database for reading.
func sorted(tx *store.Tx, key string) *store.ZSet {
	z, err := tx.ZSet(key)
	if err != nil {
		panic("block: " + err.Error())
	}
	return z
}

// opened is one for writing.
func opened(tx *store.Tx, key string) *store.ZSet {
	z, err := tx.MakeZSet(key)
	if err != nil {
		panic("block: " + err.Error())
	}
	return z
}
