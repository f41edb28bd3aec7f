package notifications

import (
	"fmt"
	"math"
	"slices"
)

// A Connection is one subscription.
type Connection struct {
	judge    *Judge
	name     string
	asked    int64 // when the subscription was sent
	answered int64 // when it was confirmed; at the end of time before that
	early    bool  // and that was before anybody had counted it
	old      bool  // and it began with writes that everybody else is past
	seen     []string
	begun    bool // it has a place in the journal
	at       int  // the entry of the journal, counted from the first ever
	next     int  // the event of that entry
	closed   bool
	wrong    bool
}

// Connect enters a subscription before it is sent.
func (j *Judge) Connect(name string, asked int64) *Connection {
	c := &Connection{judge: j, name: name, asked: asked, answered: math.MaxInt64}
	j.open = append(j.open, c)
	return c
}

// Confirmed tells when the subscription was confirmed: what is sent later must
// be seen. One that was confirmed early, by a node that could reach no leader, also
// sees what was over before, but had not come to that node.
func (c *Connection) Confirmed(at int64, early bool) { c.answered, c.early = at, early }

// Saw tells the next event. They must be told in the order in which they came.
func (c *Connection) Saw(event string) {
	if !c.wrong {
		c.seen = append(c.seen, event)
	}
}

// Close tells that the connection was lost or closed: what it did not see until
// then nobody owes it.
func (c *Connection) Close() { c.closed = true }

// advance follows the journal with what was seen.
func (c *Connection) advance() {
	if c.early && !c.begun {
		c.skip()
	}
	for len(c.seen) > 0 && !c.wrong {
		if !c.begun && !c.begin() {
			return
		}
		if c.wrong || c.at == c.judge.dropped+len(c.judge.journal) {
			return
		}
		c.step()
	}
}

// skip leaves out events of writes that are forgotten, because everybody else is past
// them. What follows is the journal from its kept part on.
func (c *Connection) skip() {
	j := c.judge
	for ; len(c.seen) > 0; c.seen = c.seen[1:] {
		number := j.number(c.seen[0])
		switch {
		case number == 0:
		case j.entered.has(number) && !slices.Contains(j.journal, number):
			c.old = true
		case c.old:
			c.begun, c.at = true, j.dropped
			return
		}
		if !c.old {
			return
		}
	}
}

// begin finds the place of the first event in the journal, if that is known yet.
func (c *Connection) begin() bool {
	j := c.judge
	number := j.number(c.seen[0])
	i := slices.Index(j.journal, number)
	switch {
	case number == 0:
		c.fault("begins with %q, in the middle of a write", c.seen[0])
	case number > j.sent:
		c.fault("begins with %q, of a write that nobody sent", c.seen[0])
	case !c.early && j.entered.has(number) && (i < 0 || j.writes[number].Return != 0 && j.writes[number].Return < c.asked):
		c.fault("begins with %q, of a write that was over when it subscribed", c.seen[0])
	case i < 0:
		return false
	default:
		c.begun, c.at = true, j.dropped+i
		for _, missed := range j.journal[:i] {
			if j.writes[missed].Call > c.answered {
				c.fault("begins with %q, and missed write %d, which was sent after the subscription was confirmed", c.seen[0], missed)
				break
			}
		}
		return true
	}
	return false
}

// step compares the next event with what the journal says.
func (c *Connection) step() {
	j := c.judge
	number := j.journal[c.at-j.dropped]
	events := j.writes[number].Events
	if got := c.seen[0]; got != events[c.next] {
		c.fault("instead of %q, event %d of write %d, came %q: %s", events[c.next], c.next+1, number, got, c.explain(got))
		return
	}
	c.seen = c.seen[1:]
	j.events++
	if c.next++; c.next == len(events) {
		c.at, c.next = c.at+1, 0
	}
}

// explain tells what an event means that does not belong where it came.
func (c *Connection) explain(event string) string {
	j := c.judge
	number := j.number(event)
	i := slices.Index(j.journal, number)
	switch {
	case number == 0:
		return "events were lost, repeated or mixed within a transaction"
	case number > j.sent:
		return "nobody sent such a write"
	case j.entered.has(number) && (i < 0 || j.dropped+i < c.at):
		return fmt.Sprintf("write %d comes again, or out of order", number)
	}
	return fmt.Sprintf("write %d comes before its turn, or did not take effect", number)
}

// missing tells whether the journal goes on behind what the connection has seen.
// One that saw nothing at all is owed what was sent after its confirmation.
func (c *Connection) missing() bool {
	j := c.judge
	switch {
	case c.wrong:
		return false
	case c.begun:
		return c.at < j.dropped+len(j.journal)
	}
	return slices.ContainsFunc(j.journal, func(number int) bool { return j.writes[number].Call > c.answered })
}

func (c *Connection) fault(format string, args ...any) {
	c.judge.fault("%s %s", c.name, fmt.Sprintf(format, args...))
	c.wrong = true
	c.judge.wrong = append(c.judge.wrong, c)
}
