package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// testReport has two rounds of every row. Contender i is i+1 times as fast and as large as the first.
// Only CPU time is noisy.
func testReport(args ...string) *report {
	cfg, err := parseTestFlags(args...)
	if err != nil {
		panic(err)
	}
	rep := &report{date: time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC), config: cfg, results: newResults(0),
		machine: machine{cpu: "Some CPU", cores: 2, filesystem: "tmpfs", redis: "7.0.15", etcd: "3.4.23"}}
	rep.results.syncs = []time.Duration{100 * time.Microsecond, 300 * time.Microsecond, 200 * time.Microsecond}
	for _, r := range chosenRows(cfg) {
		res := &rowResult{row: r}
		for i := range r.contenders {
			first := sample{perSecond: 1000 * float64(i+1), p50Millis: 2, p99Millis: 6 + float64(i), cost: cost{total: 10, asked: 4}}
			second := first
			if i == 0 {
				second.cost.total = 12.1
			}
			res.samples, res.peakBytes = append(res.samples, []sample{first, second}), append(res.peakBytes, int64(i+1)*50<<20)
		}
		rep.rows = append(rep.rows, res)
	}
	rep.rows[0].elections = 1
	return rep
}

func requireOnPage(t *testing.T, rep *report, lines ...string) {
	t.Helper()
	page := string(rep.render())
	for _, want := range lines {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if strings.Contains(page, "NaN") || strings.Contains(page, "%!") || strings.Contains(page, "Failed") {
		t.Error("the page shows NaN, a bad format or a failure")
	}
	if t.Failed() {
		t.Log(page)
	}
}

func TestRender(t *testing.T) {
	requireOnPage(t, testReport(),
		"Measured by `make bench` on 2026-11-21.",
		"turns of at least 1s.",
		"| CPU | Some CPU, 2 cores |\n",
		"| file system of the data | tmpfs (in memory: nothing here was written to a disk) |\n",
		"| fdatasync of 512 bytes | median 200 us, p99 300 us |\n",
		"| 1 node: HSET -P 16 | CPU time, to Redis | 1.10 (0.33 to 3.69) † | 2 |\n",
		"| 3 nodes: SET -P 1 | rate, to Redis, 2 replicas | 0.50 (0.50 to 0.50) | 2 |\n",
		"| 3 nodes: SET -P 1 | p99 to p50 | 3.00 (3.00 to 3.00) | 2 |\n",
		"| 3 nodes: SET -P 16 | peak RSS of a node, MB (Redis: 100) | 50 | 2 |\n",
		"| LOCK and UNLOCK (2 rounds) | coordd, 3 nodes | 1000 | 2.00, 6.00 | 11.0 (4.0) | 50 | | |\n",
		"|  | etcd, 3 nodes | 3000 | 2.00, 8.00 | 10.0 | 150 | 0.33 (0.33 to 0.33) | 1.10 (0.33 to 3.69) † |\n",
		"held 1 election during")
}

func TestSummaryComparesWithBefore(t *testing.T) {
	requireOnPage(t, testReport("-before", os.Args[0]),
		"| work | figure | coordd | to before | rounds |\n| --- | --- | ---: | ---: | ---: |\n",
		"| 3 nodes: GET -P 1 | rate, to Redis, 2 replicas | 0.50 (0.50 to 0.50) | 0.33 (0.33 to 0.33) | 2 |\n",
		"| p99 to p50 | 3.00 (3.00 to 3.00) | 0.75 (0.75 to 0.75) | 2 |\n",
		"(Redis: 100) | 50 | 0.33 | 2 |\n")
}

func TestChartsShowTheFigures(t *testing.T) {
	rep := testReport()
	rep.config.charts = filepath.Join(t.TempDir(), chartsDir)
	if err := rep.writeCharts(); err != nil {
		t.Fatal(err)
	}
	for file, rows := range map[string]int{"throughput-p1.svg": 2, "throughput-p16.svg": 6} {
		requireOnPage(t, rep, "](charts/"+file+")")
		text, err := os.ReadFile(filepath.Join(rep.config.charts, file))
		if n := strings.Count(string(text), `"value">2k<`); err != nil || n != rows {
			t.Errorf("%s has %d bars of Redis, want %d; error %v\n%s", file, n, rows, err, text)
		}
	}
}
