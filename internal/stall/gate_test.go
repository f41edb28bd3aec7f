package stall

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/internal/renewal"
)

// machine takes commands of two letters: the name and the key.
type machine struct {
	stall          *Timer
	postponedUntil time.Time
}

func (m *machine) Stall() *Timer         { return m.stall }
func (m *machine) ExpiryPostponed() bool { return time.Now().Before(m.postponedUntil) }

func (*machine) Heaviest(cmds [][]byte) renewal.Signature {
	return renewal.Signature{Name: string(cmds[0][:1]), Key: string(cmds[0][1:])}
}

func (m *machine) Deferral(cmd []byte, matches func(renewal.Signature) bool) []byte {
	if matches(m.Heaviest([][]byte{cmd})) {
		return []byte("deferred")
	}
	return nil
}

func TestGate(t *testing.T) {
	const ms = time.Millisecond
	for _, test := range []struct {
		name, series, next string
		length, rest       time.Duration
		postponed, wantGap time.Duration // after the last command
	}{
		{"a repeat", "Ea", "Ea", 2000 * ms, 0, 1000 * ms, 1240 * ms},
		{"another key", "Ea Ea", "Eb", 9000 * ms, 0, 1000 * ms, 0},
		{"nothing to expire", "Ea", "Ea", 9000 * ms, 0, 0, 250 * ms},
		{"keys in turns", "Ea Eb Ea", "Eb", 2000 * ms, 1700 * ms, 0, 250 * ms},
		{"none of those", "Ea Eb Ea", "Ec", 2000 * ms, 0, 0, 0},
		{"new keys", "Ea Eb", "Ec", 2000 * ms, 0, 0, 250 * ms},
		{"another command", "Ea Eb", "Sa", 2000 * ms, 0, 0, 0},
		{"too far apart", "Ea Eb", "Ea", 2000 * ms, 1750 * ms, 0, 0},
		{"expiry can wait", "Ea", "Ea", 1990 * ms, 0, 1000 * ms, 250 * ms},
		{"too short", "Ea Ea", "Ea", 990 * ms, 0, 1000 * ms, 0},
		{"postponed by other groups", "Ea", "Ea", 9000 * ms, 0, time.Hour, 1500 * ms},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // all sleeps are simulated
				m := &machine{stall: NewTimer(func(Notice) {})}
				gate := Gate{Machine: m}
				for cmd := range strings.FieldsSeq(test.series) {
					time.Sleep(test.rest)
					m.stall.Begin()
					time.Sleep(test.length)
					if !gate.Stalled() {
						t.Error("not stalled during a slow command")
					}
					m.stall.EndEntry(m, [][]byte{[]byte(cmd)})
				}
				ended, next := time.Now(), [][]byte{[]byte(test.next)}
				m.postponedUntil = ended.Add(test.postponed)
				for _, deferred := gate.Filter(next); deferred; _, deferred = gate.Filter(next) {
					time.Sleep(10 * ms)
				}
				if gap := time.Since(ended); gap != test.wantGap || gate.Stalled() {
					t.Errorf("a gap of %v, want %v; stalled: %t", gap, test.wantGap, gate.Stalled())
				}
			})
		})
	}
}
