package topology

import (
	"sync"
	"time"
)

// elections times how long groups have been seen without a leader. It is safe for concurrent use.
type elections struct {
	began sync.Map // a time.Time by group
}

// observe records that a group has no leader, and returns how long ago that was first seen.
func (e *elections) observe(group int) time.Duration {
	began, _ := e.began.LoadOrStore(group, time.Now())
	return time.Since(began.(time.Time))
}

// end records that a group has a leader.
func (e *elections) end(group int) { e.began.Delete(group) }
