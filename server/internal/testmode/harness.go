package testmode

import "context"

// Harness connects servertest to one start of a node. It travels in the context of server.Start,
// which keeps it out of the public Config.
type Harness struct {
	Clock *Clock // set by the node
}

type harnessKey struct{}

// WithHarness returns the context for starting a node under h.
func WithHarness(ctx context.Context, h *Harness) context.Context {
	return context.WithValue(ctx, harnessKey{}, h)
}

// HarnessOf returns the Harness in ctx, or nil.
func HarnessOf(ctx context.Context) *Harness {
	h, _ := ctx.Value(harnessKey{}).(*Harness)
	return h
}
