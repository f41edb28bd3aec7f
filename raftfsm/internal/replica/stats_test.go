package replica

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOldLatenciesAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Latency
		m.Add(1)
		for _, want := range []time.Duration{1, 9} {
			time.Sleep(latencyWindow + 1)
			if m.Add(9); m.Lowest() != want {
				t.Errorf("got %v, want %v", m.Lowest(), want)
			}
		}
	})
}

func TestOnlySustainedQueueingCountsAsExcess(t *testing.T) {
	var m Latency
	m.Add(time.Millisecond)
	if m.Add(9 * time.Millisecond); m.Excess() >= time.Millisecond {
		t.Errorf("after one slow sample: %v", m.Excess())
	}
	for range 100 {
		m.Add(9 * time.Millisecond)
	}
	if got := m.Excess().Round(time.Millisecond); got != 8*time.Millisecond {
		t.Errorf("after many: %v, want 8ms", got)
	}
}
