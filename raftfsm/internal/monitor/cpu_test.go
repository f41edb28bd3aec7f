package monitor

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestCPUState(t *testing.T) {
	for name, c := range map[string]struct {
		delayed int // of 16 samples
		ownLoad bool
		want    CPUState
	}{
		"one pause":     {1, false, CPUSpare},
		"half the time": {8, false, ""},
		"starved":       {16, false, CPUStarved},
		"own load":      {16, true, ""},
	} {
		var cpu CPU
		for range 16 {
			cpu.add(0, false)
		}
		for range c.delayed {
			cpu.add(time.Second, c.ownLoad)
		}
		if got := cpu.state(); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestHoldDownDoublesWhileStarvationRepeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cpu CPU
		for _, c := range []struct{ calm, want time.Duration }{{0, time.Minute}, {time.Second, 2 * time.Minute}, {time.Hour, time.Minute}} {
			time.Sleep(c.calm)
			began := time.Now()
			cpu.HoldDown()
			cpu.HoldDown() // for a second group
			for cpu.state() == CPUStarved {
				time.Sleep(time.Second)
			}
			if got := time.Since(began); got != c.want {
				t.Errorf("after %v of calm: %v, want %v", c.calm, got, c.want)
			}
		}
	})
}
