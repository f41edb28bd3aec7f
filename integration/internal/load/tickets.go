package load

import (
	"slices"
	"strconv"
)

const (
	poolNames   = 6
	heldTickets = 8
	oneDay      = "86400000" // ms; longer than any run
)

// ticketHolder takes and releases tickets of a pool that it renames and copies from group to group.
type ticketHolder struct {
	keyOwner
	names []string // the pool has the first
	last  int64    // the latest ticket
	held  []string // tickets that do not expire during the run
}

func newTicketHolders() Crew {
	return &owners{requests: "request on PICK tickets", newClient: func(c keyOwner) func() {
		return (&ticketHolder{keyOwner: c, names: numbered("tickets:"+c.owner+":", poolNames)}).operate
	}}
}

func (c *ticketHolder) operate() {
	switch n := c.rand.IntN(4); {
	case c.last == 0:
		c.ask([]string{"SADD", c.names[0], "a", "b", "c"})
		c.pick(oneDay)
	case n == 0:
		c.move()
	case n == 1:
		c.pick(strconv.Itoa(1 + c.rand.IntN(500)))
	case c.rand.IntN(heldTickets) < len(c.held):
		c.release()
	default:
		c.pick(oneDay)
	}
}

func (c *ticketHolder) pick(px string) {
	reply, ok := c.ask([]string{"PICK", c.names[0], "LEAST", "PX", px})
	if !ok {
		return
	}
	if len(reply.Elems) != 2 || reply.Elems[1].Int <= c.last {
		c.Fault("tickets: PICK %s returned %s after ticket %d", c.names[0], describe(outcome{reply: reply}), c.last)
		return
	}
	c.last = reply.Elems[1].Int
	if px == oneDay {
		c.held = append(c.held, strconv.FormatInt(c.last, 10))
	}
}

// release names a ticket twice, which would also release a duplicate.
func (c *ticketHolder) release() {
	i := c.rand.IntN(len(c.held))
	if reply, ok := c.ask([]string{"PICKDONE", c.names[0], c.held[i], c.held[i]}); ok && reply.Int != 1 {
		c.Fault("tickets: %s had ticket %s %d times", c.names[0], c.held[i], reply.Int)
	}
	c.held = slices.Delete(c.held, i, i+1)
}

func (c *ticketHolder) move() {
	i := 1 + c.rand.IntN(poolNames-1)
	from, to := c.names[0], c.names[i]
	if c.rand.IntN(2) == 0 {
		c.ask([]string{"RENAME", from, to})
	} else {
		c.ask([]string{"COPY", from, to, "REPLACE"})
	}
	c.names[0], c.names[i] = to, from
}
