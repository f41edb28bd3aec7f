package main

import (
	"math"
	"testing"
	"time"
)

func TestParseChildrenTime(t *testing.T) {
	const stat = "4711 (redis (7) server) S 1 4711 4711 0 -1 4194560 1234 0 0 0 7 9 250 150 20 0 5 0 99 1 2\n"
	if got, err := parseChildrenTime(stat); err != nil || got != 4*time.Second {
		t.Errorf("%s, %v, want 4s", got, err)
	}
	for _, bad := range []string{"", "1 (a) S 1", "1 (a) S 1 2 3 4 5 6 7 8 9 10 11 12 x y 0"} {
		if _, err := parseChildrenTime(bad); err == nil {
			t.Errorf("no error for %q", bad)
		}
	}
}

// The child works until the kernel reports 30 hundredths of a second for it. Its parent then only
// waits. A CPU limit would not do: it counts timer ticks, which overcharge on a busy machine.
func TestCPUTimeIncludesEndedChildren(t *testing.T) {
	const work = "while read -r _ _ _ _ _ _ _ _ _ _ _ _ _ user system _ </proc/self/stat && [ $((user + system)) -lt 30 ]; do :; done"
	for name, c := range map[string]struct {
		script string
		want   time.Duration
	}{
		"own":   {"while :; do :; done", 20 * time.Millisecond},
		"child": {"(" + work + "); exec sleep 60", 300 * time.Millisecond},
	} {
		p, err := start(name, "", t.TempDir(), "sh", "-c", c.script)
		if err != nil {
			t.Fatal(err)
		}
		var used time.Duration
		for deadline := time.Now().Add(30 * time.Second); err == nil && used < c.want && time.Now().Before(deadline); {
			time.Sleep(5 * time.Millisecond)
			used, err = p.cpuTime()
		}
		p.Kill()
		if err != nil || used < c.want {
			t.Errorf("%s: %s, error %v, want at least %s", name, used, err, c.want)
		}
	}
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
	if got != (cost{total: 70, asked: 40, others: 15, perEntry: 25}) {
		t.Errorf("%+v", got)
	}
	alone := costOf(target{addr: "a", sys: &system{nodes: sys.nodes[:1]}}, before, after, 1000)
	if alone.asked != 40 || !math.IsNaN(alone.others) {
		t.Errorf("%+v", alone)
	}
}
