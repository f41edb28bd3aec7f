package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
)

// The rule on made-up series of 120 readings, with a tolerance of a tenth and 5.
func TestJudge(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for name, c := range map[string]struct {
		at   func(i int) float64
		want verdict
	}{
		"level":                             {func(int) float64 { return 100 }, flat},
		"nothing at all":                    {func(int) float64 { return 0 }, flat},
		"noise":                             {func(int) float64 { return 100 + 20*r.NormFloat64() }, flat},
		"a sawtooth":                        {func(i int) float64 { return 50 + float64(i*7%64) }, flat},
		"a slow sawtooth":                   {func(i int) float64 { return 100 + float64(i%13) }, flat},
		"a step at the beginning":           {func(i int) float64 { return 100 + 100*step(i, 25) }, flat},
		"a rise that levels off":            {func(i int) float64 { return 200 * (1 - math.Exp(-float64(i)/10)) }, flat},
		"a fall":                            {func(i int) float64 { return 200 - float64(i) }, flat},
		"one reading out of line":           {func(i int) float64 { return 100 + 900*step(i, 119) }, flat},
		"a slow leak":                       {func(i int) float64 { return 100 + 0.3*float64(i) }, grows},
		"a slow leak beneath a sawtooth":    {func(i int) float64 { return 50 + float64(i*7%64) + 0.8*float64(i) }, grows},
		"a leak from nothing":               {func(i int) float64 { return float64(i) / 8 }, grows},
		"a step in the second half":         {func(i int) float64 { return 100 + 30*step(i, 70) }, grows},
		"a leak that is within the measure": {func(i int) float64 { return 100 + 0.2*float64(i) }, flat},
	} {
		var series []float64
		for i := range 120 {
			series = append(series, c.at(i))
		}
		if got := judge(series, tolerance{share: 0.1, amount: 5}); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
	if got := judge(make([]float64, leastReadings-1), tolerance{}); got != tooShort {
		t.Errorf("%d readings: %s", leastReadings-1, got)
	}
	if got := judge(make([]float64, leastReadings), tolerance{}); got != flat {
		t.Errorf("%d readings: %s", leastReadings, got)
	}
}

func TestTolerancesAreDocumented(t *testing.T) {
	comment, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range measures {
		if row := fmt.Sprintf("//\t%-24s%s\n", m.name, m.tolerance); !strings.Contains(string(comment), row) {
			t.Errorf("doc.go has no line %q", row)
		}
	}
}

// step is 0 before an index and 1 from there on.
func step(i, at int) float64 {
	if i < at {
		return 0
	}
	return 1
}
