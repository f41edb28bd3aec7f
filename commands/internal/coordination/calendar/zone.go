package calendar

import (
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"coordd/internal/varint"
)

const (
	resolvedYears = 100 // the last offset applies from then on
	maxZoneName   = 64
	maxZoneBytes  = 4096
	maxLength     = 1 << 40 // of a period; prevents overflows
)

// Zone is the periods of a time zone from 1970 on. The last one never ends.
type Zone []period

type period struct{ length, offset int64 }

// Resolve returns a zone's name with its offsets around now and after it, from this machine's
// database. It must not run in apply. ParseZone reports a name that is unknown.
//
// The format is the name, a zero byte, the number of distinct periods, their lengths and offsets,
// and the index of each period. A zone with daylight saving takes about 250 bytes.
func Resolve(name string, now time.Time) string {
	name, _, _ = strings.Cut(name[:min(len(name), maxZoneName)], "\x00")
	location, err := time.LoadLocation(name)
	if err != nil || name == "" || name == "Local" {
		return name + "\x00"
	}
	var distinct Zone
	var table, indexes []byte
	for _, p := range periodsOf(now.AddDate(-1, 0, 0).In(location)) {
		if !slices.Contains(distinct, p) {
			distinct, table = append(distinct, p), varint.AppendUints(table, uint64(p.length), uint64(p.offset+day))
		}
		indexes = varint.AppendUints(indexes, uint64(slices.Index(distinct, p)))
	}
	return name + "\x00" + string(slices.Concat(varint.AppendUints(nil, uint64(len(distinct))), table, indexes))
}

func periodsOf(t time.Time) (z Zone) {
	var start int64
	for limit := t.AddDate(resolvedYears+1, 0, 0); !t.IsZero() && t.Before(limit); {
		if _, offset := t.Zone(); z == nil {
			z = Zone{{offset: int64(offset)}}
		} else if last := &z[len(z)-1]; last.offset != int64(offset) {
			last.length, start = t.Unix()-start, t.Unix()
			z = append(z, period{offset: int64(offset)})
		}
		if _, end := t.ZoneBounds(); end.IsZero() || end.After(t) {
			t = end
		} else { // Go ends a leap year's last period a day early
			t = t.Add(day * time.Second)
		}
	}
	return z
}

// ZoneName returns the name in the result of Resolve.
func ZoneName(resolved string) string {
	name, _, _ := strings.Cut(resolved, "\x00")
	return name
}

// ParseZone reads the result of Resolve, or "UTC". A script can pass any text.
func ParseZone(resolved string) (z Zone, err error) {
	name, rules, ok := strings.Cut(resolved, "\x00")
	switch {
	case name == "UTC":
		return Zone{{}}, nil
	case !ok:
		return nil, errors.New("a script can use only UTC, because replicas may have different time zone data")
	case len(resolved) > maxZoneBytes:
		return nil, errUnknownZone
	}
	r := varint.Reader{Rest: []byte(rules)}
	var distinct Zone
	for n := r.Uint(); n > 0 && r.Err == nil; n-- {
		distinct = append(distinct, period{int64(min(r.Uint(), maxLength)), int64(min(r.Uint(), 2*day)) - day})
	}
	for z == nil || r.More() {
		i := r.Uint()
		if r.Err != nil || i >= uint64(len(distinct)) {
			return nil, errUnknownZone
		}
		z = append(z, distinct[i])
	}
	return z, nil
}

var errUnknownZone = errors.New("this node knows no such time zone; use a name like Europe/Berlin")

// highestLocal returns the latest local time that has occurred up to t.
func (z Zone) highestLocal(t int64) int64 {
	highest, end := int64(math.MinInt64), int64(0)
	for i, p := range z {
		if end += p.length; t < end || i == len(z)-1 {
			return max(highest, t+p.offset)
		}
		highest = max(highest, end-1+p.offset)
	}
	return highest
}

// reaches returns the first time whose local time is not before the given one.
func (z Zone) reaches(local int64) (t int64) {
	var start int64
	for _, p := range z {
		t = max(start, local-p.offset)
		if start += p.length; t < start {
			break
		}
	}
	return t
}
