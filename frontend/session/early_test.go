package session

import (
	"strings"
	"testing"
	"testing/synctest"
)

// newEarlyRig is a rig in which "me" has the lock l, with the token that it returns.
func newEarlyRig(t *testing.T) (r *rig, token string) {
	r = newRig(t, 1)
	return r, strings.Trim(r.serve("LOCK l me 1000"), ":|")
}

// serveDuringStall serves a pipeline while a slow command runs, and reports whether the replies waited for its end.
func (r *rig) serveDuringStall(pipeline string) (replies string, waited bool) {
	resume, result := r.logs[0].Stall(), make(chan string, 1)
	go func() { result <- r.serve(pipeline) }()
	synctest.Wait()
	waited = len(result) == 0
	resume()
	return <-result, waited
}

func TestOnlyEarlyRenewalsAreAnsweredDuringASlowCommand(t *testing.T) {
	for _, c := range []struct {
		pipeline, want string // # is the token
		waits          bool
	}{
		{"LOCK l me 9000 TOKEN # EARLY", "+COMMITTED|", false},
		{"LOCK l me 5000 TOKEN # early\nLOCK l me 9000 TOKEN # EXCLUSIVE EARLY", "+COMMITTED|+COMMITTED|", false},
		{"LOCK l me 9000 TOKEN #", ":#|", true},
		{"SET a 1\nLOCK l me 9000 TOKEN # EARLY", "+OK|:#|", true},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, token := newEarlyRig(t)
			got, waited := r.serveDuringStall(strings.ReplaceAll(c.pipeline, "#", token))
			if want := strings.ReplaceAll(c.want, "#", token); got != want || waited != c.waits {
				t.Errorf("%q: got %s, want %s; it waited: %v", c.pipeline, got, want, waited)
			}
			r.host.Advance(8000)
			r.expect(t, "LOCK l other 1000", "$-1|")
		})
	}
}

func TestAnEarlyRenewalIsRefusedLikeTheLastOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, token := newEarlyRig(t)
		r.expect(t, "UNLOCK l me", ":1|")
		for _, c := range []struct{ ttl, want string }{{"1000", "+COMMITTED|"}, {"2000", "$-1|"}} {
			if got, waited := r.serveDuringStall("LOCK l me " + c.ttl + " TOKEN " + token + " EARLY"); got != c.want || waited {
				t.Errorf("got %s, want %s; it waited: %v", got, c.want, waited)
			}
		}
	})
}
