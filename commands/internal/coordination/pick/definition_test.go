package pick_test

import (
	"slices"
	"strings"
	"testing"

	"coordd/commands/internal/coordination/pick"
	"coordd/internal/resputil"
	"coordd/store"
)

// expectPool checks that the listing and the totals agree on p: "" for no pool, "serves" or "unavailable".
func (c *clocked) expectPool(prefix, want string) {
	c.t.Helper()
	var totals pick.Totals
	c.Engine.Inspect(c.now, func(tx *store.Tx) {
		totals.AddSelected(tx, pick.Selection{Pattern: "p", Prefix: prefix}, 0, 10_000)
	})
	if got := []string{"", "serves", "unavailable"}[totals.Pools+totals.Unavailable]; got != want {
		c.t.Errorf("the totals say %q, want %q", got, want)
	}
	listed := ""
	for _, pool := range c.do("POOLSCAN 0 MATCH p FULL COUNT 9999 INCLUDE %s", prefix).Elems[1].Elems {
		listed = []string{"unavailable", "serves"}[min(resputil.Field(pool, "up").Int, 1)]
	}
	if listed != want {
		c.t.Errorf("POOLSCAN says %q, want %q", listed, want)
	}
}

// These follow "SADD p a".
var poolFacts = []string{
	"PICK p", "PICK p LEAST PX 1", "PICK p HASH s BOUND 100 PX 1", "PICK p EXCLUDE 1 a", "PICKMARK p a DOWN; PICKMARK p a UP",
	"POOLDRAIN p a; POOLUNDRAIN p a", "POOLFAIL p b sick; POOLFORGET p b", "PEXPIREMEMBER p a 9000 LEASE 0", "POOLDECLARE p",
	"SADD p b; PICK p EXCLUDE 1 a; SREM p b", "POOLDECLARE p; POOLCONVERT p", "RENAME p q; PICK q; RENAME q p",
	"DEL p; POOLFAIL p a sick; SADD p a", "DEL p; POOLFAIL p b sick; SADD p a; POOLFORGET p b", "DEL p; POOLDRAIN p a; SADD p a; POOLUNDRAIN p a",
}

func TestEachFactMakesAPoolUntilItIsEnded(t *testing.T) {
	for _, fact := range poolFacts {
		for _, end := range []string{"DEL p", "UNLINK other p", "POOLRETIRE p", "FLUSHDB", "a day"} {
			t.Run(fact+"/"+end, func(t *testing.T) {
				c := newClocked(t)
				c.do("SADD p a; %s", fact)
				for _, returning := range []string{"a", "a", "new"} {
					c.Log = c.Restored()
					c.expectPool("svc:", "serves")
					c.do("PEXPIREMEMBER p a 5; PEXPIREMEMBER p new 5")
					c.pass(5)
					c.expectPool("svc:", "unavailable")
					c.do("ZADD p 1 %s", returning)
				}
				c.do("PEXPIREMEMBER p new 5")
				c.pass(5)
				c.expectPool("svc:", "unavailable")
				if end == "a day" {
					c.pass(day)
				} else {
					c.do("%s", end)
				}
				c.expectPool("svc:", "")
				c.do("SADD p a")
				c.expectPool("svc:", "")
			})
		}
	}
}

func TestOtherUsesMakeAPoolOnlyUnderThePrefix(t *testing.T) {
	for _, use := range []string{"PICK p RANDOM", "PICK p HASH s", "PICKINFO p FULL", "EXPIREMEMBER p a 99", "PICKMARK p b DOWN", "PEXPIREMEMBER p a 99 LEASE 7"} {
		t.Run(use, func(t *testing.T) {
			c := newClocked(t)
			c.do("SADD p a; %s", use)
			c.expectPool("svc:", "")
			c.expectPool("p", "serves")
			c.do("PEXPIREMEMBER p a 5")
			c.pass(5)
			c.expectPool("svc:", "")
			c.expectPool("p", "unavailable")
			c.expectStates("p", "a=expired")
			c.do("DEL p")
			c.expectPool("p", "")
		})
	}
}

func TestOnlyRetiringEndsAPoolWithDrains(t *testing.T) {
	c := newClocked(t)
	c.do("SADD p a; POOLDRAIN p a; POOLFAIL p b sick; DEL p")
	c.expectStates("p", "a=drained")
	c.expectPool("svc:", "unavailable")
	c.do("SET p text; POOLRETIRE p; DEL p")
	c.expectPool("svc:", "")
}

func TestAPoolThatAllMembersLeaveKeepsNothing(t *testing.T) {
	for _, leave := range []string{"SREM p a", "PEXPIRE p 1", "SET p text"} {
		c := newClocked(t)
		c.do("SADD p a; POOLDECLARE p; PICKMARK p a DOWN REASON sick; %s", leave)
		c.pass(1)
		c.expectPool("p", "")
		if n := c.hiddenKeys(); n != 0 {
			t.Errorf("%d hidden keys are left after %s", n, leave)
		}
	}
}

func TestHealthAndDrainAreSeparateFacts(t *testing.T) {
	for _, health := range []struct{ name, commands, reason string }{
		{"up", "SADD p a", ""},
		{"up", "SADD p a; PICKMARK p a DOWN REASON old; SREM p a; SADD p a", ""},
		{"up", "SADD p a; PICKMARK p a DOWN PX 1 REASON old", ""},
		{"down", "SADD p a; PICKMARK p a DOWN REASON old; PICKMARK p a UP; PICKMARK p a DOWN", ""},
		{"down", "ZADD p 0 a; PICKMARK p a DOWN REASON old; PICKMARK p a DOWN REASON refused; PICKMARK p a DOWN", "refused"},
		{"down", "SADD p a; PICKMARK p a DOWN REASON " + strings.Repeat("x", 513), strings.Repeat("x", 512)},
		{"failed", "POOLFAIL p a 503", "503"},
		{"expired", "SADD p a; PEXPIREMEMBER p a 1", "its heartbeats stopped"},
		{"absent", "SADD p b", ""},
	} {
		c := newClocked(t)
		began := c.now
		c.do("POOLDRAIN p a REASON deploy")
		c.now += 10
		c.do("%s", health.commands)
		c.pass(1)
		c.Log = c.Restored()
		member := resputil.Field(c.do("PICKINFO p FULL"), "a")
		var got []string
		for _, field := range []string{"state", "reason", "drain-reason", "health", "health-reason"} {
			got = append(got, resputil.Field(member, field).Str)
		}
		if want := []string{"drained", "deploy", "deploy", health.name, health.reason}; !slices.Equal(got, want) {
			t.Errorf("%.80s: got %q, want %q", health.commands, got, want)
		}
		isUnhealthy := health.name != "up" && health.name != "absent"
		if since := resputil.Field(member, "health-since").Int; (since > began) != isUnhealthy || resputil.Field(member, "drain-since").Int != began {
			t.Errorf("%.80s: wrong times in %v", health.commands, member)
		}
		pool := c.do("POOLSCAN 0 FULL").Elems[1].Elems[0]
		for _, counted := range []string{"down", "failed", "expired"} {
			if n := resputil.Field(pool, "health-"+counted).Int; (n == 1) != (counted == health.name) || resputil.Field(pool, counted).Int != 0 {
				t.Errorf("%.80s: wrong count of %s members in %v", health.commands, counted, pool)
			}
		}
	}
}

func TestARepeatedMarkKeepsItsTime(t *testing.T) {
	c := newClocked(t)
	c.do("SADD p a; PICKMARK p a DOWN PX 5000")
	began := c.now
	c.pass(1000)
	member := resputil.Field(c.do("PICKMARK p a DOWN PX 5000; PICKINFO p FULL"), "a")
	if since := resputil.Field(member, "since").Int; since != began {
		t.Errorf("the time has moved by %d ms", since-began)
	}
}
