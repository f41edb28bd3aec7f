package load

import (
	"slices"
	"sync/atomic"
	"time"

	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
)

// Lock is one client's way to take a lock that all clients want, and to release it.
type Lock struct{ Acquire, Release func() }

// Handoff times so many handoffs, each from a release until the next client knows that it has the
// lock. The rate is the inverse of their mean. Timing begins once all clients have had time to wait.
func Handoff(b *runner.B, clients []Lock, handoffs int) Sample {
	var grants, released, total atomic.Int64 // the lock under test is not trusted to guard them
	took, began := make([]stats.Series, len(clients)), time.Now()
	b.Parallel(len(clients), func(i int) {
		for n := 0; n < handoffs; {
			clients[i].Acquire()
			delay := time.Since(began) - time.Duration(released.Load())
			if n = int(grants.Add(1)) - 1 - len(clients); n > 0 && n <= handoffs {
				took[i] = append(took[i], stats.Millis(delay))
				total.Add(int64(delay))
			}
			released.Store(int64(time.Since(began)))
			clients[i].Release()
		}
	})
	return summarize(slices.Concat(took...), time.Duration(total.Load()))
}
