package doctest

import (
	"flag"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the figures in README.md from the result pages in bench/")

const (
	root   = "../../../"
	readme = root + "README.md"
)

const readmeFigures = `Three nodes and 50 clients share %s cores. Redis has ` + "`appendfsync always`" + ` and two asynchronous replicas. Ratios are
coordd's rate divided by Redis's in the same [run](bench/RESULTS.md).

| operation | per second | to Redis %s | to Redis %s |
| --- | ---: | ---: | ---: |
%s
Median [failover](bench/RESULTS.md#failover) takes %g s after a crash, and %g s if the leader freezes. On one node, a million small
strings take %s bytes of resident memory each, against %s in Redis %[2]s.
`

// TestReadmeFigures checks that the README's figures and versions are those of the result pages.
func TestReadmeFigures(t *testing.T) {
	results := readResults(t, "bench/RESULTS.md")
	var table strings.Builder
	for _, row := range []struct{ label, work string }{
		{"SET", "3 nodes: SET -P 1"},
		{"SET, pipelined", "3 nodes: SET -P 16"},
		{"GET, pipelined", "3 nodes: GET -P 16"},
		{"Lua lock script, pipelined", "3 nodes: lock script -P 16"},
		{"LOCK and UNLOCK", "LOCK and UNLOCK"},
	} {
		fmt.Fprintf(&table, "| %s | %s | %.2f | %.2f |\n", row.label, formatRate(results.number(row.work, "coordd, 3 nodes", "per second")),
			results.number(row.work, "Redis, 2 replicas", "rate ratio"), results.number(row.work, "Redis 8, 2 replicas", "rate ratio"))
	}
	median := func(fault string) float64 { return results.number("coordd, 1 group", fault, "median, s") }
	bytesPerKey := func(system string) string {
		return results.match(`(?s)\| bytes per key \|.*?\n\| ` + system + ` \| (\d+)`)[1]
	}
	cores, versions := results.match(`\| CPU \|.* (\d+) cores`), results.match(`; Redis (\d+\.\d+)\S*; Redis (\d+\.\d+)`)
	want := fmt.Sprintf(readmeFigures, cores[1], versions[1], versions[2], &table,
		median("kill -9"), median("SIGSTOP"), bytesPerKey("coordd, 1 node"), bytesPerKey("Redis"))
	Block(t, readme, want, *update)
}

// A measurement outside the generated block would not follow the result pages.
func TestReadmeHasNoOtherFigures(t *testing.T) {
	before, rest, _ := strings.Cut(read(t, readme), blockStart)
	_, after, _ := strings.Cut(rest, blockEnd)
	notMeasured := regexp.MustCompile("(?s)```.*?```|(Redis|Go|before) \\d+\\.\\d+")
	figure := regexp.MustCompile(`\d+[.,]\d+|\d+ ?(%|times|bytes|[mµ]?s\b)`)
	if found := figure.FindAllString(notMeasured.ReplaceAllString(before+after, ""), -1); found != nil {
		t.Errorf("README.md has the figures %q; generate them in TestReadmeFigures, or link to their page", found)
	}
}

// formatRate rounds to three significant digits and separates thousands.
func formatRate(rate float64) string {
	rounded, _ := strconv.ParseFloat(fmt.Sprintf("%.3g", rate), 64)
	text := fmt.Sprintf("%.0f", rounded)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// resultPage is a Markdown page that a benchmark has written.
type resultPage struct {
	t          *testing.T
	path, text string
}

func readResults(t *testing.T, path string) resultPage {
	return resultPage{t, path, read(t, root+path)}
}

func (p resultPage) match(pattern string) []string {
	p.t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(p.text)
	if found == nil {
		p.t.Fatalf("%s has nothing that matches %s", p.path, pattern)
	}
	return found
}

// number returns the first number in a column of the table row that starts with the cells first and
// second. An empty first cell repeats the one above, and a suffix such as "(7 rounds)" is ignored.
func (p resultPage) number(first, second, column string) float64 {
	p.t.Helper()
	var header []string
	var name string
	for line := range strings.Lines(p.text) {
		cells := strings.Split(line, "|")
		if cells[0] != "" || len(cells) < 4 {
			header = nil
			continue
		}
		if header == nil {
			header = cells
		}
		if cell := strings.TrimSpace(cells[1]); cell != "" {
			name, _, _ = strings.Cut(cell, " (")
		}
		if name != first || strings.TrimSpace(cells[2]) != second {
			continue
		}
		for i := range min(len(header), len(cells)) {
			var n float64
			if _, err := fmt.Sscan(cells[i], &n); err == nil && strings.TrimSpace(header[i]) == column {
				return n
			}
		}
	}
	p.t.Fatalf("%s has no %q for %q, %q", p.path, column, first, second)
	return 0
}
