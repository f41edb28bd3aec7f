package session

import (
	"context"
	"strings"
	"testing"

	"coordd/frontend/testnode"
)

// invalidationSpy notes what a write waits for.
type invalidationSpy struct {
	*testnode.Log
	Caching
	active bool
	waits  []string
}

func (s *invalidationSpy) Active() bool { return s.active }
func (s *invalidationSpy) AwaitSent()   { s.waits = append(s.waits, "sent") }

func (s *invalidationSpy) ReadIndex(ctx context.Context) (int64, error) {
	s.waits = append(s.waits, "applied")
	return s.Log.ReadIndex(ctx)
}

func TestAWriteWaitsForTheInvalidationsOfOthers(t *testing.T) {
	for active, want := range map[bool]string{false: "", true: "applied sent"} {
		r, _ := newBlockingRig(t, 1)
		spy := &invalidationSpy{Log: r.logs[0], active: active}
		r.setLog(0, spy)
		r.node.Tracker = spy
		for _, write := range []string{"SET k 1", "WAITFOR k"} {
			spy.waits = nil
			if r.serve(write); strings.Join(spy.waits, " ") != want {
				t.Errorf("%s waited for %q, want %q", write, spy.waits, want)
			}
		}
	}
}
