package compare

import (
	"slices"
	"strings"
	"testing"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
)

// requireOnPage reports two rounds of every row. Contender i is i+1 times as fast and as large as
// the first. Only CPU time is noisy.
func requireOnPage(t *testing.T, before string, lines ...string) {
	options := runner.Options{Before: before, Rule: stats.Rule{Within: 0.07}, Short: true}
	page, failures := runner.Try(t.Context(), options, func(b *runner.B) {
		var results []*result
		for _, r := range chosenRows(b, false) {
			res := &result{row: r}
			for i := range r.contenders {
				first := load.Sample{PerSecond: 1000 * float64(i+1), P50: 2, P99: 6 + float64(i), Cost: load.Cost{Total: 10, Asked: 4}}
				second := first
				if i == 0 {
					second.Cost.Total = 12.1
				}
				res.samples, res.peakMB = append(res.samples, []load.Sample{first, second}), append(res.peakMB, float64(i+1)*50)
			}
			results = append(results, res)
		}
		results[0].elections = 1
		report(b, results, "")
		if bars := rateChart(results, 16); len(bars.Groups) != 6 || len(bars.Series[1].Y) != 6 {
			t.Errorf("the chart is %+v", bars)
		}
	})
	for _, want := range lines {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if failures != "" || strings.Contains(page, "%!") || strings.Contains(page, durableRedis.Name) {
		t.Errorf("the page shows a bad format or a row that needs Redis 8; failures: %s", failures)
	}
}

func TestReadmeRowsExist(t *testing.T) {
	rows := slices.Concat(primaryRows(), secondaryRows())
	for _, name := range readmeRows {
		if !slices.ContainsFunc(rows, func(r row) bool { return r.name == name }) {
			t.Errorf("there is no row %q", name)
		}
	}
}

func TestReport(t *testing.T) {
	requireOnPage(t, "",
		"| LOCK and UNLOCK (2 rounds) | coordd, 3 nodes | 1000 | 2.00, 6.00 | 11.0 (4.0) | 50 | | |\n",
		"|  | etcd, 3 nodes | 3000 | 2.00, 8.00 | 10.0 | 150 | 0.33 (0.33 to 0.33) | 1.10 (0.33 to 3.69) † |\n",
		"held 1 election during")
}

func TestReportComparesWithBefore(t *testing.T) {
	requireOnPage(t, "old", "|  | coordd, 1 node, before | 3000 | 2.00, 8.00 | 10.0 | 150 | 0.33 (0.33 to 0.33) | 1.10 (0.33 to 3.69) † |\n")
}
