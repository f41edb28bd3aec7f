package main

import (
	"math"
	"strings"
	"testing"
	"time"
)

func TestParseProcessorTime(t *testing.T) {
	const stat = "4711 (redis (7) server) S 1 4711 4711 0 -1 4194560 1234 0 0 0 250 150 0 0 20 0 5 0 99 1 2\n"
	if got, err := parseProcessorTime(stat); err != nil || got != 4*time.Second {
		t.Errorf("%s, %v, want 4s", got, err)
	}
	for _, bad := range []string{"", "1 (a) S 1", "1 (a) S 1 2 3 4 5 6 7 8 9 10 x y 0"} {
		if _, err := parseProcessorTime(bad); err == nil {
			t.Errorf("no error for %q", bad)
		}
	}
}

func TestProcessorTimeGrows(t *testing.T) {
	p, err := start("busy", "", t.TempDir(), "sh", "-c", "while :; do :; done")
	if err != nil {
		t.Fatal(err)
	}
	defer p.Stop()
	for deadline := time.Now().Add(10 * time.Second); time.Now().Before(deadline); {
		if used, err := p.processorTime(); err != nil {
			t.Fatal(err)
		} else if used > 0 {
			return
		}
	}
	t.Error("a process that does nothing but work has used no time")
}

func TestParseApplied(t *testing.T) {
	const page = "raft_group_1:role=leader,term=7,applied=42,commit=43\r\nraft_group_2:role=leader,term=7,applied=9\r\n"
	if got, err := parseApplied(page); err != nil || got != 42 {
		t.Errorf("%d, %v", got, err)
	}
	if _, err := parseApplied("# Raft\r\n"); err == nil {
		t.Error("no error where nothing is told")
	}
}

func TestCostIsByRequest(t *testing.T) {
	sys := &system{nodes: []*process{{addr: "a"}, {addr: "b"}, {addr: "c"}}}
	before := counters{[]time.Duration{time.Second, 0, 0}, 100}
	after := counters{[]time.Duration{time.Second + 40*time.Millisecond, 10 * time.Millisecond, 20 * time.Millisecond}, 140}
	got := costOf(target{addr: "a", sys: sys}, before, after, 1000)
	if got != (cost{asked: 40, others: 15, perEntry: 25}) {
		t.Errorf("%+v", got)
	}
	alone := costOf(target{addr: "a", sys: &system{nodes: sys.nodes[:1]}}, before, after, 1000)
	if alone.asked != 40 || !math.IsNaN(alone.others) {
		t.Errorf("%+v", alone)
	}
	rep := testReport()
	rep.results.costs[cell{"SET", 1, coorddThree}] = []cost{got, {44, 17, 27}, {90, 16, math.NaN()}}
	rep.results.costs[cell{"SET", 1, coorddOne}] = []cost{alone}
	if page := string(rep.render()); !strings.Contains(page, "| SET -P 1 | - | 40.0 (25) | 44.0, 16.0 (26) | - |\n") {
		t.Errorf("the costs are not on the page:\n%s", page)
	}
}
