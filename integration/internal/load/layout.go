package load

import (
	"fmt"
	"sync/atomic"
	"time"

	"coordd/ring"
)

// KeysOfGroups returns a hash tag for each group of a cluster at rest. They also cover one with fewer groups.
func KeysOfGroups(groups int) []string {
	r, keys := ring.New(groups), make([]string, groups)
	for i, found := 0, 0; found < groups; i++ {
		key := fmt.Sprintf("{k%d}", i)
		if g := r.Owner(ring.SlotOf(key)) - 1; keys[g] == "" {
			keys[g] = key
			found++
		}
	}
	return keys
}

// Layout has the properties of a cluster on which the manual's rules depend. Its zero value stands for one
// group, for which they are strictest. It is safe for concurrent use.
type Layout struct {
	severalGroups condition
	resharding    condition
}

// SetSeveralGroups says whether keys may be in different groups from now on.
func (l *Layout) SetSeveralGroups(several bool) { l.severalGroups.set(several) }

// SetResharding says whether slots may move between groups from now on.
func (l *Layout) SetResharding(resharding bool) { l.resharding.set(resharding) }

// A condition remembers when it last held.
type condition struct {
	holds atomic.Bool
	ended atomic.Int64 // in ns since 1970
}

// set is for one goroutine at a time.
func (c *condition) set(holds bool) {
	if c.holds.Load() && !holds {
		c.ended.Store(time.Now().UnixNano())
	}
	c.holds.Store(holds)
}

// since reports whether it has held at any moment after t.
func (c *condition) since(t time.Time) bool { return c.holds.Load() || c.ended.Load() > t.UnixNano() }
