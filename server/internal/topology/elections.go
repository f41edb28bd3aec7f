package topology

import (
	"context"
	"sync"
	"time"

	"coordd/internal/wait"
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

// watch forgets each election once it is over, whether or not anybody asks about it, until ctx ends.
func (e *elections) watch(ctx context.Context, over func(group int) bool) {
	wait.EveryTick(ctx, wait.Tick, func() {
		for group := range e.began.Range {
			if over(group.(int)) {
				e.began.Delete(group)
			}
		}
	})
}
