package load

import (
	"time"

	"coordd/resp"
)

const (
	renewedTTL    = 4 * time.Second
	renewInterval = 500 * time.Millisecond
)

// Renewers returns the crew that checks that a lock which is renewed in time is kept, whatever other
// clients and nodes do.
func Renewers() Crew {
	return &owners{requests: "renewal of a lock", newClient: func(c keyOwner) func() {
		c.think = renewInterval
		var token int64
		var renewed sight // of the node, before the last renewal
		var answeredAt time.Time
		return func() {
			before := c.Board.look(c.node)
			reply, f := c.exec([]string{"LOCK", "renewed:" + c.owner, c.owner, millis(renewedTTL)})
			inTime := before.at.Sub(answeredAt) < renewedTTL/2 // Workload.Hold may have stopped the client
			if token != 0 && f == answered && reply.Int != token && inTime && !c.Board.touched(renewed) && !c.Board.touched(before) {
				c.Fault("lost lock: %s renewed token %d at node %d, and %v later got %s", c.owner, token, c.node+1, time.Since(renewed.at), describe(outcome{reply: reply}))
			}
			if token, renewed, answeredAt = 0, before, time.Now(); reply.Kind == resp.IntKind {
				token = reply.Int
				c.crew.answered.Add(1)
			}
		}
	}}
}
