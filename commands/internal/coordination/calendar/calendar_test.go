package calendar

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"pgregory.net/rapid"

	"coordd/internal/testing/short"
)

const layout = "2006-01-02T15:04Z07:00"

func zoneAt(t *testing.T, name string, now time.Time) Zone {
	t.Helper()
	z, err := ParseZone(Resolve(name, now))
	if err != nil {
		t.Fatal(err)
	}
	return z
}

// Each time is followed by the next firing.
func TestNext(t *testing.T) {
	for _, c := range [][3]string{
		{"30 2 * * *", "Europe/Berlin", "2024-03-30T02:30+01:00 2024-03-31T03:00+02:00 2024-04-01T02:30+02:00"},
		{"30 2 * * *", "Europe/Berlin", "2024-10-26T02:30+02:00 2024-10-27T02:30+02:00 2024-10-28T02:30+01:00"},
		{"30 2 * * *", "Europe/Berlin", "2024-10-27T02:10+01:00 2024-10-28T02:30+01:00"},
		{"*/30 * * * *", "America/New_York", "2024-03-10T01:30-05:00 2024-03-10T03:00-04:00 2024-03-10T03:30-04:00"},
		{"@hourly", "America/New_York", "2024-11-03T00:00-04:00 2024-11-03T01:00-04:00 2024-11-03T02:00-05:00"},
		{"15 2 * * *", "Australia/Lord_Howe", "2024-10-05T02:15+10:30 2024-10-06T02:30+11:00"},
		{"@daily", "America/Santiago", "2024-09-07T00:00-04:00 2024-09-08T01:00-03:00 2024-09-09T00:00-03:00"},
		{"0 12 * * *", "Pacific/Apia", "2011-12-29T12:00-10:00 2011-12-31T00:00+14:00 2011-12-31T12:00+14:00"},
		{"0 9 * * mon-fri", "Asia/Kathmandu", "2024-01-05T09:00+05:45 2024-01-08T09:00+05:45"},
		{"0 0 29 2 *", "UTC", "2096-02-29T00:00Z 2104-02-29T00:00Z"},
		{"0 0 13 * 5", "UTC", "2024-01-06T00:00Z 2024-01-12T00:00Z 2024-01-13T00:00Z"},
		{"0 0 */2 * 5", "UTC", "2024-01-06T00:00Z 2024-01-19T00:00Z"},
		{"0 0 * * 6-7", "UTC", "2024-01-01T00:00Z 2024-01-06T00:00Z 2024-01-07T00:00Z 2024-01-13T00:00Z"},
		{" @weekly", "UTC", "2024-01-01T00:00Z 2024-01-07T00:00Z"},
		{"5,59  23 31 JAN,dec ?", "UTC", "2024-01-31T23:05Z 2024-01-31T23:59Z 2024-12-31T23:05Z"},
	} {
		expr, err := Parse(c[0])
		if err != nil {
			t.Fatalf("%s: %v", c[0], err)
		}
		times := strings.Fields(c[2])
		for i, text := range times[1:] {
			from, _ := time.Parse(layout, times[i])
			want, _ := time.Parse(layout, text)
			if got := time.Unix(expr.Next(zoneAt(t, c[1], from), from.Unix()), 0); !got.Equal(want) {
				t.Errorf("%s in %s after %s: %v, want %s", c[0], c[1], times[i], got.In(want.Location()), text)
			}
		}
	}
}

func TestResolvedZonesAgreeWithTheDatabaseForACentury(t *testing.T) {
	noon, _ := Parse("0 12 * * *")
	for _, name := range []string{"Europe/Berlin", "Australia/Sydney", "Africa/Casablanca", "Asia/Gaza", "Asia/Tokyo"} {
		location, _ := time.LoadLocation(name)
		at := time.Date(2026, 1, 1, 12, 0, 0, 0, location)
		for z := zoneAt(t, name, at); at.Year() < 2126; at = at.AddDate(0, 0, 5) {
			if got := noon.Next(z, at.Unix()); got != at.AddDate(0, 0, 1).Unix() {
				t.Fatalf("after %v: %v", at, time.Unix(got, 0).In(location))
			}
		}
	}
}

// These texts are replies of apply, so a new version of the parser must not change them.
func TestParseErrors(t *testing.T) {
	const extension = "the extensions L, W, H and # are not supported"
	for text, want := range map[string]string{
		"0 0 L * *": extension, "0 0 15W * *": extension, "H * * * *": extension, "0 0 * * 5#3": extension,
		"": "empty spec string", "* * * * * *": "expected exactly 5 fields, found 6: [* * * * * *]",
		"60 * * * *": `end of range (60) above maximum (59): "60"`, "@reboot": `unrecognized descriptor: "@reboot"`,
		"0 0 30 2 *": "it never fires", ", * * * *": "it never fires", "TZ=UTC @daily": "give the time zone with TZ",
		"@every 1h": "it names no time of day; use EVERY for an interval", strings.Repeat("1", 513): "it is longer than 512 bytes",
	} {
		if _, err := Parse(text); err == nil || err.Error() != want {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
	for _, name := range []string{"", "Local", "Mars/Olympus", "../UTC", "Europe"} {
		if _, err := ParseZone(Resolve(name, time.Now())); err == nil {
			t.Errorf("the zone %q was accepted", name)
		}
	}
}

func TestAnyAcceptedInputFiresLater(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rules := []byte(Resolve("Europe/Berlin", time.Unix(1e9, 0)))
		rules[rapid.IntRange(14, 60).Draw(t, "at")] = rapid.Byte().Draw(t, "damage")
		expr, errExpr := Parse(rapid.StringMatching(`((\*|[1-7]|[1-3]-[1-7])(/[0-3])? ){4}[-*,/?#LWH0-7]{1,2}`).Draw(t, "expression"))
		z, errZone := ParseZone(string(rules))
		if now := rapid.Int64Range(1e9, 5e9).Draw(t, "now"); errExpr == nil && errZone == nil && expr.Next(z, now) <= now {
			t.Fatalf("fires at %d", expr.Next(z, now))
		}
	})
}

// Every range and step of every field means the list that counting gives. A range that wraps keeps its step.
func TestRangesAndSteps(t *testing.T) {
	short.Skip(t)
	for field, r := range fieldRanges() {
		parse := func(part string) (Cron, error) {
			fields := strings.Fields("* * * * *")
			fields[field] = part
			return Parse(strings.Join(fields, " "))
		}
		check := func(part string, from, to, step int) {
			var values []string
			for v, n := from, 0; ; v, n = v+1, n+1 {
				if v > r.last {
					v = r.first
				}
				if n%step == 0 {
					values = append(values, strconv.Itoa(v))
				}
				if v == to {
					break
				}
			}
			got, err := parse(part)
			want, _ := parse(strings.Join(values, ","))
			if err != nil {
				t.Fatalf("field %d, %s: %v", field, part, err)
			}
			for at, i := int64(1e9), 0; i < min(len(values), 8); i++ {
				next := want.Next(Zone{}, at)
				if got.Next(Zone{}, at) != next {
					t.Fatalf("field %d: %s differs from %v after %d", field, part, values, at)
				}
				at = next
			}
		}
		for _, step := range []int{1, 2, 5, r.last, r.last + 1, 1000} {
			check(fmt.Sprint("*/", step), r.first, r.last, step)
			for from := r.first; from <= r.last; from++ {
				check(fmt.Sprint(from, "/", step), from, r.last, step)
				for to := r.first; to <= r.last; to++ {
					check(fmt.Sprint(from, "-", to, "/", step), from, to, step)
				}
			}
		}
		for _, part := range []string{"90/15", "90-3", "3-90", "90-3/2", "*/0", "3-1/-1"} {
			if _, err := parse(part); err == nil {
				t.Errorf("field %d: %s was accepted", field, part)
			}
		}
	}
	if _, err := ParseV4("90/15 * * * *"); err != nil {
		t.Errorf("the log of feature version 4 would replay differently: %v", err)
	}
}
