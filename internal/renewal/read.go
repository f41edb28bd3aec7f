package renewal

import (
	"context"
	"time"
)

// ReplicaWait is the longest that an urgent read waits for this node's replica before it goes to the leader.
// It exceeds any ordinary round trip, and is less than a holder has left when it renews in time.
const ReplicaWait = 500 * time.Millisecond

type urgentRead struct{}

// UrgentRead marks the context of a read that a renewal waits for. A follower may take longer over
// a slow command than the leader, and expiry does not wait for it.
func UrgentRead(ctx context.Context) context.Context {
	return context.WithValue(ctx, urgentRead{}, true)
}

// IsUrgentRead reports whether ctx is from UrgentRead.
func IsUrgentRead(ctx context.Context) bool { return ctx.Value(urgentRead{}) != nil }
