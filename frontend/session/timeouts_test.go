package session

import (
	"testing"
	"testing/synctest"
	"time"

	"coordd/frontend/testnode"
)

// Requests that begin at about the same time share a context, and none gets one that is about to end.
func TestTimeoutsShareContexts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := timeouts{after: earlyFraction * time.Second, looping: new(testnode.State).Looping}
		first := p.begin(time.Now(), false)
		time.Sleep(time.Second)
		if p.begin(time.Now(), false) != first {
			t.Error("a second apart, and each has a context of its own")
		}
		time.Sleep(time.Millisecond)
		second := p.begin(time.Now(), false)
		time.Sleep((earlyFraction - 1) * time.Second)
		if first.Err() == nil || second.Err() != nil {
			t.Errorf("the first ended with %v, the second with %v", first.Err(), second.Err())
		}
		time.Sleep(2 * time.Second)
		if second.Err() == nil {
			t.Error("the second never ends")
		}
	})
}
