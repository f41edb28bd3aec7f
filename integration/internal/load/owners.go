package load

import (
	"cmp"
	"sync/atomic"
	"time"

	"coordd/resp"
)

const ownersPerCrew = 2

// owners is a crew whose clients each have keys of their own and send everything with ONCE. So each
// knows exactly what its keys must hold.
type owners struct {
	requests  string // what they are called in the report
	clients   int    // 0: ownersPerCrew
	newClient func(keyOwner) (operate func())
	answered  atomic.Int64
	lost      atomic.Bool // a request has no outcome, so the state of some keys is unknown
}

func (o *owners) name() string { return o.requests }
func (o *owners) finish() int  { return int(o.answered.Load()) }
func (*owners) keepLast()      {} // a fault shows what its client expected

func (o *owners) join(w *Workload) {
	for i := range cmp.Or(o.clients, ownersPerCrew) {
		c := keyOwner{w.newResender(int(w.nextID.Load()+int64(i)) % len(w.addrs)), o}
		c.think = min(w.ThinkTime, 300*time.Millisecond) // their number does not grow with the nodes
		operate := o.newClient(c)
		w.wg.Go(func() {
			c.run(func() {
				if !o.lost.Load() {
					operate()
				}
			})
		})
	}
}

// keyOwner is one client.
type keyOwner struct {
	*resender
	crew *owners
}

// ask returns the last reply to a request. It has reported a fault unless ok is true.
func (c keyOwner) ask(commands ...[]string) (reply resp.Reply, ok bool) {
	reply, f := c.exactlyOnce(commands...)
	if f == answered {
		c.crew.answered.Add(1)
	} else {
		c.crew.lost.Store(true)
	}
	return reply, f == answered
}
