package load

import (
	"testing"
	"testing/synctest"
	"time"
)

// at sleeps until so many ms after the start of a clock.
func at(c *Clock, millis int) {
	time.Sleep(time.Until(c.start.Add(time.Duration(millis) * time.Millisecond)))
}

// clockAfter returns the clock on which record has run, in simulated time.
func clockAfter(t *testing.T, record func(c *Clock)) *Clock {
	c := &Clock{}
	synctest.Test(t, func(*testing.T) {
		c.begin(time.Now())
		record(c)
	})
	return c
}

func holdBetween(c *Clock, group, from, to int) {
	at(c, from)
	c.SetGroupHeld(group, true)
	at(c, to)
	c.SetGroupHeld(group, false)
}

func TestOnlyLongHoldsOfAGroupExtendLocks(t *testing.T) {
	long := Leases(clockAfter(t, func(c *Clock) { holdBetween(c, 0, 0, 2000) }))
	brief := Leases(clockAfter(t, func(c *Clock) {
		for from := 0; from < 3000; from += 250 {
			holdBetween(c, 0, from, from+250)
		}
	}))
	together := Leases(clockAfter(t, func(c *Clock) {
		c.SetGroupHeld(1, true)
		holdBetween(c, 0, 0, 2000)
		c.SetGroupHeld(1, false)
	}))
	bite(t, []biteCase{
		{"extended by the hold beyond 250 ms", long, true, heldBetween(0, 3040)},
		{"extended by the whole hold", long, false, heldBetween(0, 3060)},
		{"granted after the hold", long, false, heldBetween(2000, 3310)},
		{"extended by brief holds", brief, false, heldBetween(0, 1310)},
		{"extended by each of two groups", together, false, heldBetween(0, 3060)},
		{"still held", Leases(clockAfter(t, func(c *Clock) { c.SetGroupHeld(0, true) })), true, heldBetween(0, 9000)},
	})
}

func TestAMoveHandsOnTheOutagesSinceItBegan(t *testing.T) {
	moving := func(from, to int) Kind {
		return Leases(clockAfter(t, func(c *Clock) {
			c.recorded.outages = []span{{1000 * ms, 3000 * ms}}
			at(c, from)
			c.BeginMove()
			at(c, to)
			c.EndMove()
		}))
	}
	bite(t, []biteCase{
		{"granted between the outage and the activation", moving(500, 4000), true, heldBetween(3900, 7190)},
		{"longer than the outage", moving(500, 4000), false, heldBetween(3900, 7210)},
		{"the outage counts twice", moving(500, 4000), false, heldBetween(900, 4210)},
		{"granted after the activation", moving(500, 4000), false, heldBetween(4010, 5320)},
		{"due before the activation", moving(500, 6000), false, heldBetween(3900, 5210)},
		{"the outage preceded the move", moving(3000, 4000), false, heldBetween(3900, 5210)},
	})
}

func TestTimeWithoutListings(t *testing.T) {
	clockAfter(t, func(c *Clock) {
		end := c.Listing()
		at(c, 200)
		end()
		at(c, 500)
		c.Listing()
		end = c.Listing()
		at(c, 700)
		end()
		at(c, 1000)
		if got := c.timeWithoutListings(c.start.Add(100 * time.Millisecond)); got != 300*time.Millisecond {
			t.Errorf("got %v, want 300ms", got)
		}
	})
}
