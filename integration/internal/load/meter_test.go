package load

import (
	"testing"
	"time"
)

func TestLatencies(t *testing.T) {
	var m Meter
	for i := range 100 {
		m.addLatency(time.Duration(i+1) * time.Millisecond)
	}
	m.addLatency(time.Hour)
	if p50, p99 := m.TakeLatencies(); p50 < 50 || p50 > 54 || p99 < 99 || p99 > 106 {
		t.Errorf("p50 %v ms, p99 %v ms", p50, p99)
	}
	if p50, p99 := m.TakeLatencies(); p50 != 0 || p99 != 0 {
		t.Errorf("of nothing: p50 %v ms, p99 %v ms", p50, p99)
	}
}
