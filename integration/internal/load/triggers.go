package load

import (
	"fmt"
	"slices"

	"coordd/integration/internal/check/changefeed"
)

// Triggers returns the crew that checks that CHANGES reports what commands did, not how values differ,
// however they are sent: a SET of the same value is an event, and a new TTL is none.
func Triggers() Crew {
	return &owners{requests: "pipeline of triggers", newClient: func(c keyOwner) func() { return (&trigger{keyOwner: c}).operate }}
}

type trigger struct {
	keyOwner
	prefix string // "" if the state of its keys is unknown
	made   int
}

func (c *trigger) operate() {
	if c.prefix == "" {
		c.made++
		c.prefix = fmt.Sprintf("trigger:%d:%d:", c.id, c.made)
	}
	cursor, _, ok := c.readChanges(c.prefix, "$")
	var request [][]string
	var want []string
	wrap := c.inAnyForm()
	for _, key := range numbered(c.prefix, 2+c.rand.IntN(16)) {
		switch n := c.rand.IntN(3); {
		case n == 0:
			request, want = append(request, wrap("LPUSH", key+":list", "item")...), append(want, "changed "+key+":list")
		case n == 1:
			request = append(request, wrap("EXPIRE", key+":list", "86400")...)
		default:
			request, want = append(request, wrap("SET", key, "same")...), append(want, "set "+key)
		}
	}
	if ok {
		_, ok = c.pipeline(request...)
	}
	if !ok {
		c.prefix = ""
		return
	}
	var got []string
	for more := true; more && ok; {
		var events []changefeed.Event
		cursor, events, ok = c.readChanges(c.prefix, cursor)
		for _, e := range events {
			got = append(got, e.Kind+" "+e.Key)
		}
		more = len(events) > 0
	}
	slices.Sort(got)
	slices.Sort(want)
	c.crew.answered.Add(1)
	if ok && !slices.Equal(got, want) {
		c.Fault("wrong events: CHANGES reported %q instead of %q for a pipeline of %s", got, want, request[0][0])
	}
}
