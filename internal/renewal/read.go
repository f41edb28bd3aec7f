package renewal

import "context"

type readAtLeader struct{}

// ReadAtLeader marks the context of a read that a renewal waits for. Expiry waits only for a group's leader,
// so such a read must not wait for this node's replica, which may lag.
func ReadAtLeader(ctx context.Context) context.Context {
	return context.WithValue(ctx, readAtLeader{}, true)
}

// IsReadAtLeader reports whether ctx is from ReadAtLeader.
func IsReadAtLeader(ctx context.Context) bool { return ctx.Value(readAtLeader{}) != nil }
