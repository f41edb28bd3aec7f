package main

import (
	"strings"
	"testing"
	"time"
)

func TestFailoverGoalNeedsMedianAndP95(t *testing.T) {
	const ms = time.Millisecond
	kill := failoverFaults[0]
	page := string(testReport().renderFailover([]failoverRow{
		{"fast", kill, true, []time.Duration{30 * ms, 10 * ms, 400 * ms}},
		{"slow median", kill, true, []time.Duration{200 * ms}},
		{"slow tail", kill, true, []time.Duration{30 * ms, 10 * ms, 401 * ms}},
		{"peer", kill, false, []time.Duration{time.Second}},
	}))
	for _, want := range []string{
		"| fast | kill -9 | 3 | 0.030 | 0.400 | 0.400 | reached |\n",
		"| slow median | kill -9 | 1 | 0.200 | 0.200 | 0.200 | not reached |\n",
		"| slow tail | kill -9 | 3 | 0.030 | 0.401 | 0.401 | not reached |\n",
		"| peer | kill -9 | 1 | 1.000 | 1.000 | 1.000 | - |\n",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
}
