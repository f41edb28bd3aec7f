// Package calendar computes when a cron expression fires in a time zone.
//
// Replicas may have different time zone databases. The node that receives a command therefore
// resolves the zone to a list of offsets, which is logged and stored. Everything else here is
// deterministic. Times are Unix seconds; a local time is one with the zone's offset added.
package calendar

import (
	"errors"
	"strings"
	"time"

	cron "github.com/netresearch/go-cron"

	"coordd/internal/varint"
)

const (
	maxExpression = 512 // bytes
	day           = 24 * 3600
	// searchDays is the longest wait for 29 February to fall on a given weekday.
	searchDays = 40 * 366
)

// Cron is a parsed expression. It is stored in this form, so that it outlives the parser's version.
type Cron struct {
	minutes, hours, days, months, weekdays uint64 // bit sets
	eitherDay                              uint64 // 1 if a match in days or in weekdays is enough
}

// Parse reads five fields, or a descriptor such as @daily.
func Parse(text string) (Cron, error) {
	spelled, err := spellOut(text)
	if err != nil {
		return Cron{}, err
	}
	return parse(text, spelled)
}

// ParseV4 is Parse up to feature version 4, which misreads some ranges and steps.
func ParseV4(text string) (Cron, error) { return parse(text, text) }

func parse(text, spelled string) (c Cron, err error) {
	switch {
	case len(text) > maxExpression:
		return c, errors.New("it is longer than 512 bytes")
	case strings.Contains(text, "="): // the parser would load a zone
		return c, errors.New("give the time zone with TZ")
	}
	parsed, err := cron.MustNewParser(cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor).Parse(strings.TrimSpace(spelled))
	if err != nil && strings.HasSuffix(err.Error(), "to be enabled") { // names an option of the parser
		return c, errors.New("the extensions L, W, H and # are not supported")
	} else if err != nil {
		return c, err
	}
	spec, ok := parsed.(*cron.SpecSchedule)
	if !ok {
		return c, errors.New("it names no time of day; use EVERY for an interval")
	}
	const values = 1<<60 - 1 // without the parser's flags
	c = Cron{minutes: spec.Minute & values, hours: spec.Hour & values, days: spec.Dom & values, months: spec.Month & values, weekdays: spec.Dow & values}
	if f := strings.Fields(text); len(f) == 5 && !strings.ContainsAny(f[2][:1]+f[4][:1], "*?") {
		c.eitherDay = 1
	}
	if c.minutes == 0 || c.hours == 0 || c.nextLocal(0) == 0 {
		return c, errors.New("it never fires")
	}
	return c, nil
}

// Append encodes c.
func (c Cron) Append(b []byte) []byte {
	return varint.AppendUints(b, c.minutes, c.hours, c.days, c.months, c.weekdays, c.eitherDay)
}

// Read is the inverse of Append.
func Read(r *varint.Reader) Cron {
	return Cron{r.Uint(), r.Uint(), r.Uint(), r.Uint(), r.Uint(), r.Uint()}
}

// HasWildcardTime reports whether a job runs in every hour, or the minute or the hour of its expression begins with
// a wildcard. Such a job follows the clock (NextOnClock), and any other has fixed times (Next).
func (c Cron) HasWildcardTime(text string) bool {
	const everyHour = 1<<24 - 1
	fields := strings.Fields(text)
	return c.hours == everyHour || len(fields) > 1 && strings.ContainsAny(fields[0][:1]+fields[1][:1], "*?")
}

// Next returns the first firing after t. A local time that the zone skips fires when the gap
// ends, and one that it repeats fires the first time.
func (c Cron) Next(z Zone, t int64) int64 { return z.reaches(c.nextLocal(z.highestLocal(t))) }

// NextOnClock returns the first time after t at which the zone's clock shows a match. A local time
// that the zone skips does not fire, and one that it repeats fires each time.
func (c Cron) NextOnClock(z Zone, t int64) int64 {
	horizon := t + searchDays*day // bounds the work: the offset at that time applies from then on
	var end int64
	for ; len(z) > 1 && end+z[0].length < horizon; z = z[1:] {
		end += z[0].length
		offset := z[0].offset
		if local := c.firstBetween(t+offset, end+offset); local != 0 {
			return local - offset
		}
		t = max(t, end-1)
	}
	return c.nextLocal(t+z[0].offset) - z[0].offset
}

// nextLocal returns the first match after a local time, or 0.
func (c Cron) nextLocal(after int64) int64 { return c.firstBetween(after, after+searchDays*day) }

// firstBetween returns the first match strictly between two local times, or 0.
func (c Cron) firstBetween(after, before int64) int64 {
	for t := after - after%60 + 60; t < before; {
		switch date := time.Unix(t, 0).UTC(); {
		case !has(c.months, int(date.Month())):
			t = time.Date(date.Year(), date.Month()+1, 1, 0, 0, 0, 0, time.UTC).Unix()
		case !c.matchesDay(date):
			t += day - t%day
		case !has(c.hours, date.Hour()):
			t += 3600 - t%3600
		case !has(c.minutes, date.Minute()):
			t += 60
		default:
			return t
		}
	}
	return 0
}

func (c Cron) matchesDay(date time.Time) bool {
	inMonth, inWeek := has(c.days, date.Day()), has(c.weekdays, int(date.Weekday()))
	return inMonth && inWeek || c.eitherDay == 1 && (inMonth || inWeek)
}

func has(set uint64, n int) bool { return set>>n&1 == 1 }
