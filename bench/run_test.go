package main

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/bench/internal/rounds"
)

func TestRowIsRepeatedUntilPrecise(t *testing.T) {
	later := time.Now().Add(time.Hour)
	for name, c := range map[string]struct {
		deciding metric
		deadline time.Time
		failAt   int // a turn, from 1
		want     int // rounds
	}{
		"precise":     {rateMetric, later, 0, 5},
		"noisy":       {cpuMetric, later, 0, 12},
		"out of time": {cpuMetric, time.Now(), 0, 5},
		"failing":     {rateMetric, later, 8, 3},
	} {
		res := &rowResult{row: row{deciding: []metric{c.deciding}, contenders: on(driver{}, oneCoordd, oneRedis)}, samples: make([][]sample, 2)}
		var order []int
		err := res.repeat(rounds.Rule{Min: 5, Max: 12, Within: 0.07}, c.deadline, func(i int) (sample, error) {
			if order = append(order, i); len(order) == c.failAt {
				return sample{}, errors.New("refused")
			}
			return sample{perSecond: float64(1 + i), cost: cost{total: float64(1 + len(order)%2)}}, nil
		})
		if len(res.samples[0]) != c.want || len(res.samples[1]) != c.want || !slices.Equal(order[:4], []int{0, 1, 1, 0}) {
			t.Errorf("%s: %d rounds in the order %v, want %d", name, res.rounds(), order, c.want)
		}
		if (c.failAt > 0) != (fmt.Sprint(err) == "coordd, 1 node, round 4: refused") {
			t.Errorf("%s: error %v", name, err)
		}
	}
}

func TestShortTurnsAreNotCounted(t *testing.T) {
	var p pacer
	var sizes []int
	rates := []float64{1000, 2000, 2000, 2200, math.Inf(1)}
	run := func(operations int) (sample, error) {
		sizes = append(sizes, operations)
		return sample{operations: operations, perSecond: rates[len(sizes)-1]}, nil
	}
	for _, want := range []float64{2000, 2200} {
		if s, err := p.atLeast(3*time.Second, 100, run); err != nil || s.perSecond != want {
			t.Fatalf("rate %v, error %v, want %v", s.perSecond, err, want)
		}
	}
	if want := []int{100, 3000, 6000, 6000}; !slices.Equal(sizes, want) {
		t.Errorf("sizes %v, want %v", sizes, want)
	}
	if _, err := p.atLeast(time.Second, 100, run); err == nil {
		t.Error("an infinite rate was accepted")
	}
}

func TestAFailedRowDoesNotEndTheRun(t *testing.T) {
	rep := testReport()
	rep.measureRows(t.Context(), primaryRows()[:2], t.TempDir(), programs{coordd: "/nonexistent"})
	page := string(rep.render())
	for _, want := range []string{"## Summary", "## Failed\n\n- 1 node: lock script -P 16: coordd, 1 node: starting", "\n- 1 node: HSET -P 16: "} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
	if rep.results.failed() == nil {
		t.Error("the run succeeds")
	}
}
