package main

import (
	"strings"
	"testing"
)

func TestParseOutcome(t *testing.T) {
	got, err := parseOutcome([]byte(`{"elapsed":2000000000,"took":[1000000,3000000,2000000]}` + "\n"))
	want := sample{perSecond: 1.5, p50Millis: 2, p99Millis: 3, operations: 3}
	want.quantileMillis = [len(quantiles)]float64{1, 1, 2, 3, 3, 3, 3, 3, 3, 3}
	if err != nil || got != want {
		t.Errorf("%+v, %v, want %+v", got, err, want)
	}
	for _, out := range []string{"", "x", "{}", `{"elapsed":0,"took":[1]}`, `{"elapsed":1,"took":[]}`} {
		if got, err := parseOutcome([]byte(out)); err == nil || !strings.Contains(err.Error(), "the load's output") {
			t.Errorf("%q: %+v, %v", out, got, err)
		}
	}
}
