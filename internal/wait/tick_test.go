package wait

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

const ms = time.Millisecond

// callTimes returns when loop calls its function within a second. It starts 30 ms after a Tick.
func callTimes(t *testing.T, loop func(context.Context, func())) (times []time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second-ms)
		defer cancel()
		time.Sleep(30 * ms)
		loop(ctx, func() { times = append(times, time.Since(began)/ms) })
	})
	return times
}

func TestEveryTick(t *testing.T) {
	for work, want := range map[time.Duration][]time.Duration{
		0:        {250, 500, 750},
		100 * ms: {250, 500, 750},
		260 * ms: {250, 510, 770}, // a slow call does not skip a tick
	} {
		got := callTimes(t, func(ctx context.Context, f func()) {
			EveryTick(ctx, Tick, func() {
				if ctx.Err() == nil {
					f()
					time.Sleep(work)
				}
			})
		})
		if !slices.Equal(got, want) {
			t.Errorf("with %v of work: calls at %d ms, want %d", work, got, want)
		}
	}
}

func TestACallJustBeforeATickCountsForIt(t *testing.T) {
	got := callTimes(t, func(ctx context.Context, f func()) {
		work := 2*Tick - ms
		EveryTick(ctx, Tick, func() {
			f()
			time.Sleep(work)
			work = 0
		})
	})
	if want := []time.Duration{250, 749}; !slices.Equal(got, want) {
		t.Errorf("calls at %d ms, want %d", got, want)
	}
}

func TestActivityPacesChecks(t *testing.T) {
	for name, c := range map[string]struct{ notify, wake, want []time.Duration }{
		"idle":           {want: []time.Duration{30, 250, 500, 750}},
		"a notification": {notify: []time.Duration{110}, want: []time.Duration{30, 150, 200, 250, 500, 750}},
		"a burst":        {notify: []time.Duration{110, 120, 140, 160}, want: []time.Duration{30, 150, 200, 250, 500, 750}},
		"wake":           {notify: []time.Duration{105}, wake: []time.Duration{110}, want: []time.Duration{30, 110, 150, 250, 500, 750}},
	} {
		got := callTimes(t, func(ctx context.Context, f func()) {
			var a Activity
			wake := NewSignal()
			for _, at := range c.notify {
				time.AfterFunc((at-30)*ms, a.Notify)
			}
			for _, at := range c.wake {
				time.AfterFunc((at-30)*ms, wake.Notify)
			}
			a.Poll(ctx, 50*ms, wake, func() bool { f(); return true })
		})
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: checks at %d ms, want %d", name, got, c.want)
		}
	}
}

func TestANotificationDuringACheckIsNotLost(t *testing.T) {
	got := callTimes(t, func(ctx context.Context, f func()) {
		var a Activity
		checks := 0
		a.Poll(ctx, 50*ms, nil, func() bool {
			f()
			a.Notify()
			checks++
			return checks < 3
		})
	})
	if want := []time.Duration{30, 50, 100}; !slices.Equal(got, want) {
		t.Errorf("checks at %d ms, want %d", got, want)
	}
}
