package follow

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"coordd/internal/rdb"
)

// difference says how coordd's copy differs from the source's, or returns "". Whatever
// expires by now is ignored, and key deadlines may differ by tolerance ms.
func difference(source, target dump, now, tolerance int64) string {
	a, errSource := source.decode()
	b, errTarget := target.decode()
	expiring := func(d dump, v rdb.Value) bool {
		return !d.exists() || passed(d.deadline, now+tolerance) || v.Kind == rdb.Hash && len(members(v, now)) == 0
	}
	switch {
	case expiring(source, a) && expiring(target, b):
		return ""
	case !target.exists():
		return "missing in coordd"
	case !source.exists():
		return "missing at the source"
	case source.kind != target.kind:
		return fmt.Sprintf("type is %s at the source and %s in coordd", source.kind, target.kind)
	case errSource != nil && rdb.PayloadWarning(source.payload) != "":
		return errSource.Error()
	case errSource != nil || errTarget != nil || !equalValues(a, b, now):
		return "values differ"
	case max(source.deadline-target.deadline, target.deadline-source.deadline) > tolerance:
		return "TTLs differ"
	}
	return ""
}

func equalValues(a, b rdb.Value, now int64) bool {
	if a.Kind != b.Kind {
		return false
	}
	switch a.Kind {
	case rdb.String:
		return withoutCachedCount(a.Text) == withoutCachedCount(b.Text)
	case rdb.List:
		return slices.Equal(a.Elems, b.Elems)
	case rdb.StreamKind:
		return equalStreams(a.Stream, b.Stream)
	}
	return maps.Equal(members(a, now), members(b, now))
}

// withoutCachedCount blanks the part of a HyperLogLog that Redis's PFCOUNT writes.
func withoutCachedCount(s string) string {
	if len(s) >= 16 && strings.HasPrefix(s, "HYLL") {
		return s[:8] + "--------" + s[16:]
	}
	return s
}

type member struct {
	value    string
	score    float64
	deadline int64
}

// members returns the unexpired contents of a set, sorted set or hash.
func members(v rdb.Value, now int64) map[string]member {
	all := map[string]member{}
	for i := 0; i < len(v.Elems); i++ {
		name, m := v.Elems[i], member{}
		switch v.Kind {
		case rdb.ZSet:
			m.score = v.Scores[i]
		case rdb.Hash:
			if len(v.Deadlines) > 0 {
				m.deadline = v.Deadlines[i/2]
			}
			i++
			m.value = v.Elems[i]
		}
		if !passed(m.deadline, now) {
			all[name] = m
		}
	}
	return all
}

// equalStreams leaves out idle times and counters, which Redis does not replicate exactly.
func equalStreams(a, b *rdb.Stream) bool {
	return a.Last == b.Last && maps.Equal(groupPositions(a), groupPositions(b)) &&
		slices.EqualFunc(a.Entries, b.Entries, func(x, y rdb.Entry) bool { return x.ID == y.ID && slices.Equal(x.Fields, y.Fields) })
}

type groupPosition struct {
	role, group, consumer string
	id                    rdb.ID
}

func groupPositions(s *rdb.Stream) map[groupPosition]bool {
	all := map[groupPosition]bool{}
	for _, g := range s.Groups {
		all[groupPosition{"last", g.Name, "", g.Last}] = true
		for _, id := range g.Released {
			all[groupPosition{"released", g.Name, "", id}] = true
		}
		for _, c := range g.Consumers {
			for _, id := range c.Pending {
				all[groupPosition{"pending", g.Name, c.Name, id}] = true
			}
		}
	}
	return all
}
