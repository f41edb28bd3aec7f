package session

import (
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func newStretchRig(t *testing.T) *crossingRig {
	r := newCrossingRig(t, 3)
	r.Host(1, true)
	return r
}

func TestStretchesTakeFewRoundTrips(t *testing.T) {
	for form, want := range map[string]int{
		"SET KEY SEQ": 6, "ONCE s SEQ 0 INCR KEY": 6, "MULTI\nINCR KEY\nEXEC": 6, "MULTI\nINCR KEY\nONCE s SEQ 0 EXEC": 6, "GET KEY": 3,
	} {
		r, pipeline := newStretchRig(t), ""
		for i := range 90 {
			pipeline += strings.NewReplacer("KEY", keyIn(r.rig, i%3, 0), "SEQ", strconv.Itoa(i+1)).Replace(form) + "\n"
		}
		if got := r.serve(pipeline); got != newCrossingRig(t, 1).serve(pipeline) || r.rounds != want {
			t.Errorf("%q: %d round trips, want %d; replies %.100s", form, r.rounds, want, got)
		}
	}
}

func TestStretchGoesOnAfterAHeldKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStretchRig(t)
		r.holdAFor(time.Second)
		var alone atomic.Int32
		r.mu.Lock()
		r.before = func(_ int, proposal string) {
			if strings.Contains(proposal, "SET") && !strings.Contains(proposal, "txn-") {
				alone.Add(1)
			}
		}
		r.mu.Unlock()
		time.AfterFunc(time.Second/2, func() {
			if got := r.get("C"); got != "1" {
				t.Errorf("C is %q while A is held", got)
			}
		})
		r.check(t, "INCR C\nINCR A\n"+strings.Repeat("SET C 9\nSET B 9\n", 50), ":1|:2|"+strings.Repeat("+OK|", 100))
		// The holder's, one before A, and one for all the rest.
		if n := r.coordinator.Stats().Committed; n != 3 || alone.Load() > 0 {
			t.Errorf("%d transactions, and %d SETs outside them", n, alone.Load())
		}
	})
}

// Another client writes B and then A while the pipeline reads A and then B.
func TestLocalReadsKeepTheirOrder(t *testing.T) {
	for _, batched := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := newStretchRig(t)
			r.before = func(group int, _ string) {
				if group == 0 {
					time.Sleep(time.Millisecond)
					r.cluster.Do(1, "SET", keyIn(r.rig, 1, 0), "1")
					r.cluster.Do(0, "SET", keyIn(r.rig, 0, 0), "1")
				}
			}
			if !batched {
				r.check(t, "GET A\nGET B", "$1|1|$1|1|")
				return
			}
			pipeline := r.names.Replace("GET A\nGET B")
			expectResults(t, r.submit(t, pipeline), "resumed $1|1|$1|1|")
			r.before = nil
			expectResults(t, r.submit(t, pipeline), "$1|1|$1|1|")
		})
	}
}
