package fanout

import (
	"slices"
	"strconv"

	"coordd/commands"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/ring"
)

// remotePages bounds the round trips of a SCAN call that finds no matching key.
const remotePages = 16

// scanWalk is one SCAN call over several groups. A key's position is its slot and hash
// (store.Tx.Scan). The walk goes through the positions in order, whichever group has them,
// so a cursor means the same on every node and under every slot map.
type scanWalk struct {
	command
	slots slots.Set // that the scan has had from its first call on
	from  uint64    // position
}

// scanPage is what is left of a group's reply. It may reach across other groups' slots.
type scanPage struct {
	keys    []resp.Reply
	slot    uint16 // no key is in an earlier one
	next    uint64 // position; scanEnd if the group has no more
	covered slots.Set
}

func (c command) scan() resp.Reply {
	c.args = slices.Clone(c.args)
	w := &scanWalk{command: c}
	w.slots, w.from = c.decodeCursor()
	if w.from >= scanEnd {
		return w.invalid()
	}
	var (
		pages  [ring.MaxGroups]*scanPage
		keys   []resp.Reply
		remote int
	)
	for position := w.from; position < scanEnd; {
		slot := uint16(position >> slotShift)
		group := w.Owner(slot)
		switch page := pages[group]; {
		case !w.slots.Has(slot):
			position = after(slot)
		case page != nil && !page.covered.Has(slot):
			if err := w.Await(group, commands.WrongGroup()); err != nil {
				return w.Failures.Reply(err, false)
			}
			clear(pages[:])
		case page != nil && position < page.next:
			keys = page.take(keys, slot)
			if position = page.next; position>>slotShift > uint64(slot) {
				position = after(slot)
			}
		case page != nil && (len(keys) > 0 || remote >= remotePages) && position>>cursorShift != w.from>>cursorShift:
			return scanReply(w.encodeCursor(&w.slots, position), keys)
		default:
			var failure resp.Reply
			if pages[group], failure = w.fetch(group, position); failure.IsError() {
				return failure
			}
			if w.Cluster.Group(group).Engine() == nil {
				remote++
			}
		}
	}
	return scanReply(0, keys)
}

// invalid answers a cursor that is not a position: it is malformed, or past the end.
func (w *scanWalk) invalid() resp.Reply {
	if covered, reply := w.readSlots(w.First); covered.Len() > 0 {
		return reply
	}
	return errInvalidCursor
}

var errInvalidCursor = resp.Error("ERR invalid cursor")

func scanReply(cursor uint64, found []resp.Reply) resp.Reply {
	return resp.Array(resp.Bulk(strconv.FormatUint(cursor, 10)), resp.Array(found...))
}

// fetch reads a group's page from a position on.
func (w *scanWalk) fetch(group int, position uint64) (page *scanPage, failure resp.Reply) {
	w.args[1] = strconv.FormatUint(position>>cursorShift, 10)
	covered, reply := w.readSlots(group)
	page = &scanPage{covered: covered, next: scanEnd}
	switch {
	case covered.Len() == 0:
		return page, failure
	case reply.IsError():
		return nil, reply
	}
	if next, _ := strconv.ParseUint(reply.Elems[0].Str, 10, 64); next != 0 {
		page.next = next << cursorShift
	}
	page.keys = reply.Elems[1].Elems
	return page, failure
}

// take appends the keys of a slot, and drops those of earlier ones.
func (p *scanPage) take(keys []resp.Reply, slot uint16) []resp.Reply {
	for ; len(p.keys) > 0 && p.slot <= slot; p.keys = p.keys[1:] {
		switch p.slot = ring.SlotOf(p.keys[0].Str); {
		case p.slot > slot:
			return keys
		case p.slot == slot:
			keys = append(keys, p.keys[0])
		}
	}
	return keys
}

// after returns the first position of the next slot.
func after(slot uint16) uint64 { return uint64(slot+1) << slotShift }
