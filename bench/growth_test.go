package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"coordd/resp"
)

func TestGrowthsAreChosenByName(t *testing.T) {
	all, err := chosenGrowths("all")
	if err != nil || len(all) != len(growths) {
		t.Errorf("all: %d series, %v", len(all), err)
	}
	some, err := chosenGrowths("blocked,clients")
	if err != nil || len(some) != 2 || some[0].name != "blocked" || some[1].name != "clients" {
		t.Errorf("%v, %v", some, err)
	}
	for _, names := range []string{"", "blocked,", "none"} {
		if _, err := chosenGrowths(names); err == nil || !strings.Contains(err.Error(), "there are clients,") {
			t.Errorf("%q: error %v", names, err)
		}
	}
}

func TestGrowthNotesNameTheirSeries(t *testing.T) {
	for name := range growthNotes {
		if !slices.Contains(growthNames(), name) {
			t.Errorf("there is a note on %q, which is not a series", name)
		}
	}
}

func TestGrowthIsWritten(t *testing.T) {
	dir := t.TempDir()
	series := []growth{
		{"good", "Good things", "As many as there are.", time.Minute, func(_ context.Context, c *curves, _, _ string) error {
			c.extras = []extra{{"weight", "kg", "%.1f"}}
			for i, x := range []float64{0, 10, 100} {
				p := c.add(x, sizeName(int(x)))
				c.keep(p, "SET", sample{perSecond: 1000 * x, p50Millis: 1, p99Millis: 2})
				if i > 0 {
					p.extras["weight"] = x / 2
				}
			}
			return nil
		}},
		{"bad", "Bad things", "None.", time.Minute, func(_ context.Context, c *curves, _, _ string) error {
			c.keep(c.add(1, "1"), "GET", sample{perSecond: 7})
			return errors.New("the server has ended")
		}},
	}
	page, err := measureGrowth(t.Context(), series, testReport(), t.TempDir(), "", dir)
	if err == nil || err.Error() != "bad: the server has ended" {
		t.Errorf("error %v", err)
	}
	for _, want := range []string{
		"## Good things\n\nAs many as there are.\n\n| | SET per second | p50, ms | p99, ms | p99.9, ms | weight, kg |\n| ---: | ---: | ---: | ---: | ---: | ---: |\n",
		"| 0 B | 0 | 1.00 | 2.00 | 0.00 | - |\n| 10 B | 10000 | 1.00 | 2.00 | 0.00 | 5.0 |\n",
		"![Good things: weight](charts/scale-good-1.svg)\n",
		"| 1 | 7 | 0.00 | 0.00 | 0.00 |\n\nFailed: the server has ended\n",
	} {
		if !strings.Contains(string(page), want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
	if strings.Contains(string(page), "NaN") {
		t.Errorf("NaN in\n%s", page)
	}
	text, err := os.ReadFile(filepath.Join(dir, "scale-good-rate.svg"))
	if err != nil || strings.Count(string(text), "<circle") != 3 || !strings.Contains(string(text), ">100 B<") {
		t.Errorf("%v\n%s", err, text)
	}
	text, err = os.ReadFile(filepath.Join(dir, "scale-good-1.svg"))
	if err != nil || strings.Count(string(text), "<circle") != 2 {
		t.Errorf("what was not measured is drawn: %v\n%s", err, text)
	}
	if _, err := os.Stat(filepath.Join(dir, "scale-bad-rate.svg")); err == nil {
		t.Error("a series that failed has pictures")
	}
}

// One slow point must not be measured longer than the others.
func TestPointsEndInTime(t *testing.T) {
	addr := serve(t, func([]string) resp.Reply { return resp.OK })
	ctx, cancel := context.WithTimeout(t.Context(), 20*pointTime)
	defer cancel()
	c := &curves{}
	p := c.add(3, "3")
	if err := c.run(ctx, p, "SET", addr, 3, 2, set); err != nil {
		t.Fatal(err)
	}
	if s := p.samples["SET"]; s.perSecond <= 0 || len(c.loads) != 1 {
		t.Errorf("%+v, %v", s, c.loads)
	}
}

func TestWakesAreTimedOneByOne(t *testing.T) {
	const waiters = 3
	pushes := make(map[string]chan struct{})
	for i := range waiters {
		pushes[listOf(i)] = make(chan struct{}, 1)
	}
	var blocked atomic.Int64
	addr := serve(t, func(cmd []string) resp.Reply {
		switch cmd[0] {
		case "BLPOP":
			blocked.Add(1)
			<-pushes[cmd[1]]
			blocked.Add(-1)
			return resp.Bulk("element")
		case "LPUSH":
			pushes[cmd[1]] <- struct{}{}
			return resp.Int(1)
		}
		return resp.Bulk("blocked_clients:" + string('0'+rune(blocked.Load())) + "\r\n")
	})
	waiting, closeAll, err := dialAll(t.Context(), addr, waiters)
	defer closeAll()
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range waiting {
		if err := block(c, i); err != nil {
			t.Fatal(err)
		}
	}
	if err := awaitBlocked(t.Context(), addr, waiters); err != nil {
		t.Fatal(err)
	}
	took, err := timeWakes(t.Context(), addr, waiting)
	if err != nil || len(took) != wakeTrials {
		t.Errorf("%d times, %v", len(took), err)
	}
}

func TestAddKeysMakesEachKeyOnce(t *testing.T) {
	seen := map[string]int{}
	addr := serve(t, func(cmd []string) resp.Reply { // one connection, so one at a time
		for i := 1; i < len(cmd); i += 2 {
			seen[cmd[i]]++
		}
		return resp.OK
	})
	const have, n = 100, 20_550
	if err := addKeys(t.Context(), addr, have, n); err != nil {
		t.Fatal(err)
	}
	if len(seen) != n-have || seen[setKey(have)[1]] != 1 || seen[setKey(n - 1)[1]] != 1 {
		t.Errorf("%d keys, want %d", len(seen), n-have)
	}
}

func TestNamesOfPoints(t *testing.T) {
	for size, want := range map[int]string{16: "16 B", 8 << 10: "8 kB", 1 << 20: "1 MB"} {
		if got := sizeName(size); got != want {
			t.Errorf("%d is %q, want %q", size, got, want)
		}
	}
	if got := countName(1_000_000); got != "10^6" {
		t.Errorf("1,000,000 is %q", got)
	}
}
