package load

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
)

// hands are the tickets that workers have for the items of queues: what they do
// next depends on what they got.
type hands struct {
	mu   sync.Mutex
	held map[string][]heldTicket // by owner
}

type heldTicket struct{ list, ticket string }

func newHands() *hands { return &hands{held: map[string][]heldTicket{}} }

// learn takes new tickets, and keeps one of which it is not known what became of
// it, to be asked again.
func (h *hands) learn(owner string, args []string, out outcome) {
	h.mu.Lock()
	defer h.mu.Unlock()
	held := h.held[owner]
	switch taken, _ := reservations(args, out.reply); {
	case out.unknown && (args[0] == "ACK" || args[0] == "NACK"):
		held = append(held, heldTicket{args[1], args[2]})
	case !out.unknown && args[0] == "RESERVE":
		for _, r := range taken {
			held = append(held, heldTicket{args[1], strconv.FormatInt(r.ticket, 10)})
		}
	}
	h.held[owner] = held[max(0, len(held)-ticketsKept):]
}

// next is a command on the list about a ticket in the owner's hand, or else a
// RESERVE for so many ms. delay (ms) is what some items that are given back have to
// wait, "" for no such thing. One in four tickets that are given back stays in the
// hand, so that they are given back twice.
func (h *hands) next(r *rand.Rand, list, owner, px, delay string) []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	held := h.held[owner]
	var mine []int
	for i, t := range held {
		if t.list == list {
			mine = append(mine, i)
		}
	}
	if len(mine) == 0 || len(mine) < ticketsInHand && r.IntN(2) == 0 {
		return nextReserve(r, list, owner, px)
	}
	i := mine[r.IntN(len(mine))]
	ticket, n := held[i].ticket, r.IntN(20)
	if n >= 17 {
		return []string{"EXTEND", list, ticket, "PX", px}
	}
	if r.IntN(4) > 0 {
		h.held[owner] = slices.Delete(held, i, i+1)
	}
	switch {
	case n < 10:
		return []string{"ACK", list, ticket}
	case n < 14 && delay != "":
		return []string{"NACK", list, ticket, "DELAY", delay}
	}
	return []string{"NACK", list, ticket}
}

func nextReserve(r *rand.Rand, list, owner, px string) []string {
	args := []string{"RESERVE", list, owner, "PX", px}
	if r.IntN(3) == 0 {
		args = append(args, "COUNT", "2")
	}
	if r.IntN(4) == 0 {
		args = append(args, "BLOCK", queueWait)
	}
	return args
}
