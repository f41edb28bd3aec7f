package reshard

import (
	"context"
	"time"

	"coordd/internal/wait"
)

// Beside clients, a copy rests for restFactor times as long as each chunk took.
const (
	restFactor = 3
	maxRest    = 50 * time.Millisecond
)

// pacer returns a move.Move.Pace that rests if activity grew since its last call by more
// than a status poll would explain.
func pacer(ctx context.Context, activity func() uint64) func() {
	if activity == nil {
		return nil
	}
	seen, began := activity(), time.Now()
	return func() {
		now := activity()
		if now > seen+1 {
			wait.Sleep(ctx, min(restFactor*time.Since(began), maxRest))
		}
		seen, began = now, time.Now()
	}
}
