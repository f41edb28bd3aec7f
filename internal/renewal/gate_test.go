package renewal

import (
	"testing"
	"testing/synctest"
	"time"
)

type machine struct {
	stall          *Stall
	postponedUntil time.Time
}

func (m *machine) Stall() *Stall         { return m.stall }
func (m *machine) ExpiryPostponed() bool { return time.Now().Before(m.postponedUntil) }
func (m *machine) SlowScript() string    { return "slow" }

func TestGate(t *testing.T) {
	const ms = time.Millisecond
	for _, test := range []struct {
		name                string
		commands            int
		length, rest        time.Duration
		queued              string
		postponed, wantOpen time.Duration // after the last command
	}{
		{"a lone command", 1, 9000 * ms, 0, "other", 1000 * ms, 0},
		{"the same script again", 1, 9000 * ms, 0, "slow", 1000 * ms, 1240 * ms},
		{"nothing to expire", 2, 9000 * ms, 0, "other", 0, 250 * ms},
		{"a series", 2, 2000 * ms, 1900 * ms, "other", 1000 * ms, 1240 * ms},
		{"too far apart", 2, 2000 * ms, 2000 * ms, "other", 1000 * ms, 0},
		{"expiry can wait", 2, 1990 * ms, 0, "other", 1000 * ms, 250 * ms},
		{"too short", 5, 990 * ms, 0, "slow", 1000 * ms, 0},
		{"postponed by other groups", 2, 9000 * ms, 0, "slow", time.Hour, 1750 * ms},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // all sleeps are simulated
				m := &machine{stall: NewStall(func(Notice) {})}
				gate, isQueued := Gate{Machine: m}, func(text string) bool { return text == test.queued }
				for range test.commands {
					time.Sleep(test.rest)
					m.stall.Begin()
					time.Sleep(test.length)
					if !gate.Closed(isQueued) {
						t.Error("open during a slow command")
					}
					m.stall.End()
				}
				ended := time.Now()
				for m.postponedUntil = ended.Add(test.postponed); gate.Closed(isQueued); {
					time.Sleep(10 * ms)
				}
				if open := time.Since(ended); open != test.wantOpen {
					t.Errorf("open after %v, want %v", open, test.wantOpen)
				}
			})
		})
	}
}
