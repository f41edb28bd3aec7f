package arrival

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitForEarlierPipeline(t *testing.T) {
	const step, limit = time.Second, time.Minute
	for name, tc := range map[string]struct {
		first, second Kind
		backlog       bool
		then          func(first *Conn) // one step after the second begins
		want          time.Duration
	}{
		"publish after change": {Changes, Observes, false, (*Conn).Queued, step},
		"change after publish": {Observes, Changes, false, (*Conn).End, step},
		"both roles":           {Changes | Observes, Changes | Observes, false, (*Conn).Queued, step},
		"two publishers":       {Observes, Observes, false, (*Conn).End, 0},
		"two changes":          {Changes, Changes, false, (*Conn).End, 0},
		"unrelated command":    {Changes, 0, false, (*Conn).End, 0},
		"stalled":              {Changes, Observes, false, func(*Conn) {}, limit - step},
		"unread input":         {Changes, Observes, true, (*Conn).End, limit},
		"input was unrelated":  {Changes, Observes, true, func(c *Conn) { c.End(); c.Begin(0) }, step},
		"blocked":              {Changes, Observes, true, (*Conn).Release, step},
		"closing":              {Changes, Observes, false, func(c *Conn) { c.Closing(); c.End() }, limit},
		"closed":               {Changes, Observes, false, func(c *Conn) { c.Close(); c.Closing() }, step},
	} {
		synctest.Test(t, func(t *testing.T) {
			o := New(limit)
			first := o.Conn(nil)
			if tc.backlog {
				first.peek = func() int64 { return earliest }
			}
			first.Begin(tc.first)
			time.Sleep(step)
			defer time.AfterFunc(step, func() { tc.then(first) }).Stop()
			began := time.Now()
			o.Conn(nil).Begin(tc.second)
			if got := time.Since(began); got != tc.want {
				t.Errorf("%s: waited %v, want %v", name, got, tc.want)
			}
		})
	}
}

// A burst of blocking commands, each of which waits for all earlier ones.
func BenchmarkBurst(b *testing.B) {
	for b.Loop() {
		o, tickets := New(time.Hour), make([]*ticket, 10_000)
		conns := make([]*Conn, len(tickets))
		for i := range conns {
			conns[i] = o.Conn(nil)
			tickets[i] = conns[i].register(Changes | Observes)
		}
		for i, c := range conns {
			o.await(tickets[i])
			c.End()
		}
	}
}
