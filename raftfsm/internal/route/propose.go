package route

import (
	"context"

	"coordd/internal/submit"
	"coordd/raftfsm/internal/batching"
)

type renewalKey struct{}

// WithRenewal sets submit.Options.Renewal for Propose and ProposeNotify.
func WithRenewal(ctx context.Context) context.Context {
	return context.WithValue(ctx, renewalKey{}, true)
}

// Propose is Group.Propose.
func (r *Route) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	return r.ProposeNotify(ctx, cmds, nil)
}

// ProposeNotify is Group.ProposeNotify.
func (r *Route) ProposeNotify(ctx context.Context, cmds [][]byte, queued func()) ([][]byte, error) {
	options := submit.Options{
		Renewal:    ctx.Value(renewalKey{}) != nil,
		ClosedLoop: batching.ClosedLoopCount(ctx, 1) > 0,
	}
	return submit.Notify(ctx, r, cmds, options, queued)
}
