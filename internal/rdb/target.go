package rdb

import (
	"fmt"
	"slices"
	"strings"
)

// Target is the server that a file is written for. The zero value leaves it to the data
// which servers load the file. It drops only the active times of stream consumers, which
// are informational and would exclude Redis 7.0 for almost any consumer group.
type Target struct {
	name       string
	version    uint16 // the newest that it loads
	backLength backLength
}

// backLength says how to end a listpack element of an ambiguousSize.
type backLength uint8

const (
	unknownReader backLength = iota
	paddedBackLength
	shortBackLength
)

var targets = []Target{
	{"redis-6", oldestFileVersion, paddedBackLength},
	{"redis-7.0", usualVersion, paddedBackLength},
	{"redis-7.2", activeVersion, paddedBackLength},
	{"redis-7.4", fieldExpiryVersion, paddedBackLength},
	{"redis-8.8", nackVersion, shortBackLength},
	{"valkey-8", activeVersion, paddedBackLength},
	{"valkey-9.0", valkeyVersion, paddedBackLength},
	{"valkey-9.1", valkeyVersion, shortBackLength},
}

// TargetNames lists what ParseTarget accepts.
func TargetNames() (names []string) {
	for _, t := range targets {
		names = append(names, t.name)
	}
	return names
}

// ParseTarget returns the target of a name, or the zero Target for "".
func ParseTarget(name string) (Target, error) {
	if name == "" {
		return Target{}, nil
	}
	if i := slices.Index(TargetNames(), strings.ToLower(name)); i >= 0 {
		return targets[i], nil
	}
	return Target{}, fmt.Errorf("unknown target %.40q: choose from %s", name, strings.Join(TargetNames(), ", "))
}

// LoadedBy names the servers that load a version returned by FileWriter.Version.
func LoadedBy(version int) string {
	return map[int]string{
		oldestFileVersion:  "Redis 5 and later, and Valkey",
		usualVersion:       "Redis 7.0 and later, and Valkey",
		activeVersion:      "Redis 7.2 and later, and Valkey",
		fieldExpiryVersion: "Redis 7.4 and later",
		nackVersion:        "Redis 8.8 and later",
		valkeyVersion:      "Valkey 9 and later",
	}[version]
}

// lacks reports whether the target is without the feature that a Redis RDB version added.
func (t Target) lacks(version uint16) bool {
	if t.version == valkeyVersion {
		return version > fieldExpiryVersion
	}
	return t.version != 0 && version > t.version
}

// releasedConsumer owns the entries released by XNACK where a pending entry needs an owner.
const releasedConsumer = "coordd-released"

// fit removes from v what the target cannot hold, and describes it.
func (t Target) fit(v *Value) (lost []string) {
	if len(v.Deadlines) > 0 && t.lacks(fieldExpiryVersion) {
		v.Deadlines = nil
		return []string{"hash field TTLs (the fields are kept and will not expire)"}
	}
	if v.Stream == nil {
		return nil
	}
	if t.lacks(usualVersion) {
		lost = append(lost, "stream counters such as entries-added")
	}
	for i := range v.Stream.Groups {
		g := &v.Stream.Groups[i]
		if len(g.Released) > 0 && t.lacks(nackVersion) {
			g.assignReleased()
			lost = append(lost, "XNACK state (the entries are pending for consumer "+releasedConsumer+")")
		}
		for j, c := range g.Consumers {
			if c.Active != c.Seen && t.version < activeVersion {
				g.Consumers[j].Active = c.Seen
				lost = append(lost, omittedActiveTimes)
			}
		}
	}
	slices.Sort(lost)
	return slices.Compact(lost)
}

func (g *Group) assignReleased() {
	i := slices.IndexFunc(g.Consumers, func(c Consumer) bool { return c.Name == releasedConsumer })
	if i < 0 {
		i, g.Consumers = len(g.Consumers), append(g.Consumers, Consumer{Name: releasedConsumer})
	}
	g.Consumers[i].Pending, g.Released = append(g.Consumers[i].Pending, g.Released...), nil
}
