package calendar

import (
	"slices"
	"testing"
	"time"
)

// wildcardTimes says of each expression whether it follows the clock.
var wildcardTimes = map[string]bool{
	"* * * * *": true, "*/5 * * * *": true, "15 * * * *": true, "0 */2 * * *": true, "45 ? * * *": true,
	"*/20 2 * * *": true, "* 0-1 * * sun": true, "10 *,3 * * *": true, " @hourly": true,
	"0 0-23 * * *": true, "0 0/1 * * *": true,
	"30 2 * * *": false, "0 0-22 * * *": false, "0,45 1-3 * * *": false, "15 0-22/2 * * *": false,
	"0-59/5 1,2 * * *": false, "30 23 * * *": false, "@daily": false,
}

func TestHasWildcardTime(t *testing.T) {
	for text, want := range wildcardTimes {
		c, _ := Parse(text)
		if got := c.HasWildcardTime(text); got != want {
			t.Errorf("%q: got %v", text, got)
		}
	}
}

// The changes are of an hour, half an hour and two hours, at night and at midnight, in both directions.
func TestFiringsAroundEveryKindOfClockChange(t *testing.T) {
	for _, name := range []string{"Europe/Berlin", "America/Santiago", "America/Havana", "Australia/Lord_Howe", "Antarctica/Troll", "Pacific/Chatham"} {
		location, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		change := time.Date(2024, 1, 1, 0, 0, 0, 0, location)
		zone := zoneAt(t, name, change)
		for range 2 {
			_, change = change.ZoneBounds()
			from, to := change.Add(-26*time.Hour), change.Add(26*time.Hour)
			for text, wildcard := range wildcardTimes {
				c, err := Parse(text)
				if err != nil {
					t.Fatal(err)
				}
				next := c.Next
				if wildcard {
					next = c.NextOnClock
				}
				want := firingsByMinute(c, wildcard, from, to)
				for at := change.Unix() - 3*3600; at < change.Unix()+3*3600; at += 150 {
					i, _ := slices.BinarySearch(want, at+1)
					if got := next(zone, at); i < len(want) && got != want[i] || i == len(want) && got < to.Unix() {
						t.Fatalf("%q after %v: got %v", text, time.Unix(at, 0).In(location), time.Unix(got, 0).In(location))
					}
				}
			}
		}
	}
}

// firingsByMinute looks at the clock once a minute, as a cron daemon does.
func firingsByMinute(c Cron, wildcard bool, from, to time.Time) (firings []int64) {
	local := func(t time.Time) int64 {
		_, offset := t.Zone()
		return t.Unix() + int64(offset)
	}
	matches := func(local int64) bool {
		date := time.Unix(local, 0).UTC()
		return has(c.minutes, date.Minute()) && has(c.hours, date.Hour()) && c.matchesDay(date)
	}
	unseen := local(from)
	for now := from; now.Before(to); now = now.Add(time.Minute) {
		fires := false
		for ; unseen <= local(now); unseen += 60 {
			fires = fires || matches(unseen)
		}
		if wildcard {
			fires = matches(local(now))
		}
		if fires {
			firings = append(firings, now.Unix())
		}
	}
	return firings
}

func TestNextOnClockCrossesManyChanges(t *testing.T) {
	leapDay, _ := Parse("*/30 * 29 2 *")
	from := time.Date(2024, 3, 1, 0, 0, 0, 0, time.UTC)
	want := time.Date(2028, 2, 28, 23, 0, 0, 0, time.UTC)
	if got := leapDay.NextOnClock(zoneAt(t, "Europe/Berlin", from), from.Unix()); got != want.Unix() {
		t.Errorf("got %v", time.Unix(got, 0).UTC())
	}
}
