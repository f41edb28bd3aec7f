package reshard

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestCopyRestsOnlyBesideClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var commands uint64
		pace := pacer(t.Context(), func() uint64 { return commands })
		for _, c := range []struct {
			commands   uint64
			work, rest time.Duration
		}{{1, time.Millisecond, 0}, {5, time.Millisecond, 3 * time.Millisecond}, {5, time.Second, maxRest}, {0, time.Second, 0}} {
			commands += c.commands
			time.Sleep(c.work)
			began := time.Now()
			if pace(); time.Since(began) != c.rest {
				t.Errorf("%+v: rested %v", c, time.Since(began))
			}
		}
	})
}
