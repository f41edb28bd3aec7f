package session

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"coordd/frontend/testnode"
	"coordd/internal/submit"
)

// heedfulLog takes note of what was asked by clients in a loop.
type heedfulLog struct {
	*testnode.Log
	marks []bool
}

type marked struct{}

func (l *heedfulLog) Submit(ctx context.Context, cmds [][]byte, options submit.Options) submit.Future {
	l.marks = append(l.marks, options.ClosedLoop)
	return l.Log.Submit(ctx, cmds, options)
}

func (l *heedfulLog) Read(ctx context.Context) (int64, error) {
	l.marks = append(l.marks, ctx.Value(marked{}) != nil)
	return l.Log.Read(ctx)
}

// The log learns of clients that ask again at once, when they have done so for a few
// times, and until they take their time.
func TestLoopingClients(t *testing.T) {
	for _, cmd := range []string{"SET k v", "GET k"} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 1)
			log := &heedfulLog{Log: r.logs[0]}
			r.setLog(0, log)
			mark := func(ctx context.Context) context.Context { return context.WithValue(ctx, marked{}, true) }
			r.handler.backend.requests.looping, r.handler.backend.reads.looping = mark, mark
			for _, pause := range []time.Duration{0, 0, 0, loopGap, 0, 0, loopGap + 1, 0} {
				time.Sleep(pause)
				r.serve(cmd)
			}
			if want := []bool{false, false, false, false, true, true, false, false}; !slices.Equal(log.marks, want) {
				t.Errorf("%s: marked were %v, want %v", cmd, log.marks, want)
			}
			time.Sleep(time.Minute) // what began to wait ends
		})
	}
}

func TestALongLoopSurvivesTwoSlowTurns(t *testing.T) {
	now := time.Now()
	l := closedLoop{answered: now}
	for range 100 {
		l.request(now)
	}
	for turn, want := range []bool{true, true, false} {
		if l.request(now.Add(loopGap + 1)); l.on() != want {
			t.Errorf("after slow turn %d: on = %v", turn+1, l.on())
		}
	}
}
