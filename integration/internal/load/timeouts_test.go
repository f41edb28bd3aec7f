package load

import (
	"cmp"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// A timeoutCase is one request to a node without a fault, which replies with an error.
type timeoutCase struct {
	name      string
	contended bool
	oneGroup  bool
	slow      []span        // in ms since the request
	after     time.Duration // requestTimeout if 0
	reply     string        // CLUSTERDOWN if empty
	allowed   bool
}

func TestOnlyDocumentedTimeoutsAreAllowed(t *testing.T) {
	series := []span{{0, 3000}, {3000, 6000}}
	senders := map[string]func(*worker){
		"exec":     func(c *worker) { c.exec([]string{"GET", "k"}) },
		"pipeline": func(c *worker) { c.pipeline([]string{"GET", "k"}) },
	}
	for _, test := range []timeoutCase{
		{name: "shared deadline", contended: true, slow: series, after: 9400 * time.Millisecond, allowed: true},
		{name: "before the timeout", contended: true, slow: series, after: 9300 * time.Millisecond},
		{name: "unknown outcome", contended: true, slow: series, reply: "UNKNOWN the outcome is not known", allowed: true},
		{name: "unknown outcome too soon", contended: true, slow: series, reply: "UNKNOWN the outcome is not known", after: time.Second},
		{name: "another error", contended: true, slow: series, reply: "BUSY a script is held back"},
		{name: "no reply", contended: true, slow: series, after: cluster.OpTimeout + time.Second},
		{name: "series", contended: true, slow: series, allowed: true},
		{name: "series in one group", contended: true, slow: series, oneGroup: true},
		{name: "series without contention", slow: series},
		{name: "one slow command", contended: true, slow: []span{{0, 9000}}},
		{name: "short series", contended: true, slow: []span{{0, 2500}, {2500, 4900}}},
		{name: "overlapping commands", contended: true, slow: []span{{0, 4000}, {500, 4500}}},
		{name: "earlier series", contended: true, slow: []span{{-9000, -3000}, {-3000, 3000}}},
	} {
		for name, send := range senders {
			t.Run(test.name+"/"+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					if faults := test.play(t, send); (len(faults) == 0) != test.allowed {
						t.Errorf("got the faults %q, want allowed: %v", faults, test.allowed)
					}
				})
			})
		}
	}
}

func (test timeoutCase) play(t *testing.T, send func(*worker)) (faults []string) {
	w := New(t, 1, []Kind{}, "node")
	defer w.Finish()
	w.Layout.SetSeveralGroups(!test.oneGroup)
	for _, s := range test.slow {
		w.Clock.recorded.slow = append(w.Clock.recorded.slow, slowCommand{span: span{s.from * ms, s.to * ms}})
	}
	near, far := net.Pipe()
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		_, _ = far.Read(make([]byte, 100))
		time.Sleep(cmp.Or(test.after, requestTimeout))
		_, _ = far.Write([]byte("-" + cmp.Or(test.reply, "CLUSTERDOWN nothing was changed") + "\r\n")) // the client may have left
	}()
	c := w.recruit(0, 0)
	c.conn, c.contended = cluster.NewClient(near), test.contended
	send(c)
	c.leave()
	<-answered
	return w.Faults()
}
