package main

import (
	"strings"
	"testing"
	"time"
)

func TestFailoverPage(t *testing.T) {
	const ms = time.Millisecond
	page := string(testReport().renderFailover([]failoverRow{
		{"three trials", failoverFaults[0], []time.Duration{30 * ms, 10 * ms, 400 * ms}},
		{"one trial", failoverFaults[1], []time.Duration{time.Second}},
	}))
	for _, want := range []string{
		"| three trials | kill -9 | 3 | 0.030 | 0.400 | 0.400 |\n",
		"| one trial | SIGSTOP | 1 | 1.000 | 1.000 | 1.000 |\n",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
}
