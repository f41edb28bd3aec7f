package load

import (
	"fmt"
	"sync/atomic"
	"time"
)

const (
	hotClients = 300
	hotThink   = 1500 * time.Millisecond
	hotScript  = "redis.call('INCR', KEYS[2]) return redis.call('INCR', KEYS[1])"
)

// hotKey is hundreds of clients whose scripts all increment one counter, and a key of their own.
type hotKey struct {
	w                 *Workload
	answered, unknown atomic.Int64
}

// HotKey makes the crew.
func HotKey() Crew { return &hotKey{} }

func (*hotKey) name() string { return "script on a hot key" }
func (*hotKey) keepLast()    {}

func (h *hotKey) join(w *Workload) {
	h.w = w
	nodes := 1 + int(w.seed%2)*(len(w.addrs)-1) // one or all
	for i := range hotClients {
		c := w.recruit(i%nodes, 1<<55)
		c.crosses, c.contended, c.think = true, true, hotThink
		w.wg.Go(func() {
			c.run(func() {
				switch _, f := c.exec([]string{"EVAL", hotScript, "2", "hot", fmt.Sprint("hot:", i)}); f {
				case answered:
					h.answered.Add(1)
				case open:
					h.unknown.Add(1)
				}
			})
		})
	}
}

func (h *hotKey) finish() int {
	c := h.w.recruit(0, 1<<55)
	defer c.leave()
	least, most := h.answered.Load(), h.answered.Load()+h.unknown.Load()
	if reply, ok := c.insist(time.Minute, []string{"INCRBY", "hot", "0"}); !ok || reply.Int < least || reply.Int > most {
		h.w.Fault("hot key: the counter is at %d after %d to %d increments", reply.Int, least, most)
	}
	return int(least)
}
