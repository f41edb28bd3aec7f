package evict

import (
	"cmp"
	"strings"

	"coordd/store/keyuse"
)

// NoEviction is the default policy.
const NoEviction = "noeviction"

// Settings are validated values of the Redis settings that control eviction.
type Settings struct {
	MaxMemory    int64 // bytes; 0: no limit
	Policy       string
	Samples      int
	LogFactor    int64
	DecayMinutes int64
}

func (s *Settings) volatileOnly() bool { return strings.HasPrefix(s.Policy, "volatile-") }

// algorithm returns "lru", "lrm", "lfu", "ttl" or "random", or "" for noeviction.
func (s *Settings) algorithm() string {
	_, name, _ := strings.Cut(s.Policy, "-")
	return name
}

func (s *Settings) tracking() keyuse.Tracking {
	return keyuse.Tracking{
		WritesOnly: s.algorithm() == "lrm", Frequency: s.algorithm() == "lfu",
		LogFactor: s.LogFactor, DecayMinutes: s.DecayMinutes,
	}
}

// order returns a comparison that puts the best victim first, or nil for random eviction.
func (s *Settings) order() func(a, b candidate) int {
	switch s.algorithm() {
	case "random":
		return nil
	case "ttl":
		return func(a, b candidate) int { return cmp.Compare(a.Deadline, b.Deadline) }
	case "lfu":
		return func(a, b candidate) int { return cmp.Or(cmp.Compare(a.Freq, b.Freq), byIdleTime(a, b)) }
	}
	return byIdleTime
}

// byIdleTime breaks ties by write order, which is all that a snapshot preserves.
func byIdleTime(a, b candidate) int {
	return cmp.Or(cmp.Compare(b.Idle, a.Idle), cmp.Compare(a.writeOrder, b.writeOrder))
}
