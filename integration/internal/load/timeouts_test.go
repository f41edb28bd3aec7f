package load

import (
	"cmp"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"coordd/internal/testing/testrig/cluster"
	"coordd/store"
)

// A timeoutCase is one request to a node without a fault, which replies with an error.
type timeoutCase struct {
	name       string
	contention contention
	oneGroup   bool
	version    int           // the latest if 0
	raised     bool          // to the latest, before the request
	slow       []span        // in ms since the request
	after      time.Duration // requestTimeout if 0
	reply      string        // CLUSTERDOWN if empty
	allowed    bool
}

func TestOnlyDocumentedTimeoutsAreAllowed(t *testing.T) {
	series := []span{{0, 3000}, {3000, 6000}}
	senders := map[string]func(*worker){
		"exec":     func(c *worker) { c.exec([]string{"GET", "k"}) },
		"pipeline": func(c *worker) { c.pipeline([]string{"GET", "k"}) },
	}
	for _, test := range []timeoutCase{
		{name: "hot key at version 3", contention: hot, version: 3, allowed: true},
		{name: "hot key at version 4", contention: hot, version: 4},
		{name: "hot key after the raise", contention: hot, version: 3, raised: true},
		{name: "hot key in one group", contention: hot, version: 3, oneGroup: true},
		{name: "few clients at version 3", contention: contended, version: 3},
		{name: "shared deadline", contention: hot, version: 3, after: 9400 * time.Millisecond, allowed: true},
		{name: "before the timeout", contention: hot, version: 3, after: 9300 * time.Millisecond},
		{name: "unknown outcome", contention: hot, version: 3, reply: "UNKNOWN the outcome is not known", allowed: true},
		{name: "unknown outcome too soon", contention: hot, version: 3, reply: "UNKNOWN the outcome is not known", after: time.Second},
		{name: "another error", contention: hot, version: 3, reply: "BUSY a script is held back"},
		{name: "no reply", contention: hot, version: 3, after: cluster.OpTimeout + time.Second},
		{name: "series", contention: contended, slow: series, allowed: true},
		{name: "series on a hot key", contention: hot, slow: series, allowed: true},
		{name: "series in one group", contention: contended, slow: series, oneGroup: true},
		{name: "series without contention", slow: series},
		{name: "one slow command", contention: contended, slow: []span{{0, 9000}}},
		{name: "short series", contention: contended, slow: []span{{0, 2500}, {2500, 4900}}},
		{name: "overlapping commands", contention: contended, slow: []span{{0, 4000}, {500, 4500}}},
		{name: "earlier series", contention: contended, slow: []span{{-9000, -3000}, {-3000, 3000}}},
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
	w.Layout.SetFeatureVersion(cmp.Or(test.version, store.LatestFeatureVersion))
	if test.raised {
		w.Layout.SetFeatureVersion(store.LatestFeatureVersion)
	}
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
	c.conn, c.contention = cluster.NewClient(near), test.contention
	send(c)
	c.leave()
	<-answered
	return w.Faults()
}
