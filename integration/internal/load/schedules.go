package load

import (
	"slices"
	"strconv"
	"time"
)

const (
	mostScheduled = 16
	longestDelay  = 500 // ms
	// mostCollections is how often a client may look for an item in vain. With a pause after each
	// answer, that takes far longer than any delay, not counting the time without a leader.
	mostCollections = 200
	collectionPause = 50 * time.Millisecond
)

// scheduler requires each item that it schedules to arrive once, unless UNSCHEDULE has removed it.
type scheduler struct {
	keyOwner
	list    string
	pending []string // oldest first; an item is also its ID
	waited  int      // collections since pending[0] became the oldest
}

func newSchedulers() Crew {
	return &owners{requests: "request on scheduled items", newClient: func(c keyOwner) func() {
		return (&scheduler{keyOwner: c, list: "scheduled:" + c.owner}).operate
	}}
}

func (c *scheduler) operate() {
	switch n := c.rand.IntN(6); {
	case n < 3 && len(c.pending) < mostScheduled:
		item := strconv.Itoa(c.count)
		c.ask([]string{"SCHEDULE", c.list, item, "DELAY", strconv.Itoa(c.rand.IntN(longestDelay)), "ID", item})
		c.pending = append(c.pending, item)
	case n == 3 && len(c.pending) > 1: // never the oldest, which must arrive
		i := 1 + c.rand.IntN(len(c.pending)-1)
		if reply, _ := c.ask([]string{"UNSCHEDULE", c.list, c.pending[i]}); reply.Int == 1 {
			c.pending = slices.Delete(c.pending, i, i+1)
		}
	default:
		c.collect()
		time.Sleep(collectionPause)
	}
}

// collect empties the list. All other pending items must still be scheduled.
func (c *scheduler) collect() {
	reply, ok := c.ask(transaction([]string{"RPOP", c.list, strconv.Itoa(2 * mostScheduled)}, []string{"QUEUEINFO", c.list})...)
	if !ok {
		return
	}
	c.waited += min(len(c.pending), 1)
	for _, item := range reply.Elems[0].Elems {
		i := slices.Index(c.pending, item.Str)
		if i < 0 {
			c.Fault("schedules: %s received item %s again, or after UNSCHEDULE", c.list, item.Str)
			return
		}
		if i == 0 {
			c.waited = 0
		}
		c.pending = slices.Delete(c.pending, i, i+1)
	}
	scheduled := 0
	for field := range slices.Chunk(reply.Elems[1].Elems, 2) {
		if field[0].Str == "scheduled" {
			scheduled = int(field[1].Int)
		}
	}
	if scheduled != len(c.pending) || c.waited > mostCollections {
		c.Fault("schedules: %s has %d scheduled items, and %v are missing after %d collections", c.list, scheduled, c.pending, c.waited)
	}
}
