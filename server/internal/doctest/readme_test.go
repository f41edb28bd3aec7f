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

const readmeRates = `Three nodes and 50 clients share %s cores. Ratios divide coordd's rate by the other's in the same
[run](bench/RESULTS.md#main-benchmark). Redis has ` + "`appendfsync always`" + ` and two asynchronous replicas, so it can lose writes. With WAITAOF,
writes wait for a replica's disk; reads are unchanged.

| operation | per second | to Redis %s | to Redis %s | to %[3]s with WAITAOF | to etcd %s |
|---|--:|--:|--:|--:|--:|
`

const readmeFailover = `
Median [failover](bench/RESULTS.md#failover) after a crash/freeze: coordd %s, etcd %s, Redis Sentinel
(` + "`down-after-milliseconds %s`" + `) %s.
`

const readmeMemory = `
Four million [sessions](bench/COSTS.md#sessions-under-load) take %.0f MB at rest and %.0f MB under load; Redis takes %.0f.
`

// TestReadmeFigures checks that the README's figures and versions are those of the result page.
func TestReadmeFigures(t *testing.T) {
	results := readResults(t, "bench/RESULTS.md")
	cores := results.match(`\| CPU \|.* (\d+) cores`)[1]
	versions := results.match(`## Main benchmark\s+.*; Redis (\d+\.\d+)\S*; Redis (\d+\.\d+)\S*; etcd (\d+\.\d+)`)
	downAfter := results.match(`down-after-milliseconds (\d+)`)[1]
	pauses := func(system string) string {
		return fmt.Sprintf("%.2f/%.2f s", results.number(system, "kill -9", "median, s"), results.number(system, "SIGSTOP", "median, s"))
	}
	costs := readResults(t, "bench/COSTS.md")
	sessions := func(system, column string) float64 { return costs.number("4000000", system, column) }
	want := fmt.Sprintf(readmeRates, cores, versions[1], versions[2], versions[3]) + rateRows(results)
	want += fmt.Sprintf(readmeFailover, pauses("coordd, 1 group"), pauses("etcd, 3 nodes"), downAfter, pauses("Redis Sentinel"))
	want += fmt.Sprintf(readmeMemory, sessions("coordd, 1 node", "RSS at rest, MB"), sessions("coordd, 1 node", "peak, MB"), sessions("Redis", "peak, MB"))
	Block(t, readme, want, *update)
}

// rateRows copies each ratio from a row in which coordd took turns with that system.
func rateRows(results resultPage) string {
	ratio := func(work, system string) string {
		if work == "" {
			return "-"
		}
		return fmt.Sprintf("%.2f", results.number(work, system, "rate ratio"))
	}
	var table strings.Builder
	for _, row := range []struct{ label, redis, waitAOF, etcd string }{
		{"SET", "3 nodes: SET -P 1", "durable: SET -P 1", "durable: SET -P 1"},
		{"SET, pipelined", "3 nodes: SET -P 16", "durable: SET -P 16", ""},
		{"GET", "3 nodes: GET -P 1", "", "linearizable: GET -P 1"},
		{"GET, pipelined", "3 nodes: GET -P 16", "", ""},
		{"Lua lock script, pipelined", "3 nodes: lock script -P 16", "", ""},
		{"LOCK and UNLOCK", "LOCK and UNLOCK", "LOCK and UNLOCK", "LOCK and UNLOCK"},
	} {
		fmt.Fprintf(&table, "| %s | %s | %s | %s | %s | %s |\n", row.label,
			formatRate(results.number(row.redis, "coordd, 3 nodes", "per second")),
			ratio(row.redis, "Redis, 2 replicas"), ratio(row.redis, "Redis 8, 2 replicas"),
			ratio(row.waitAOF, "Redis 8, WAITAOF"), ratio(row.etcd, "etcd, 3 nodes"))
	}
	fmt.Fprintf(&table, "| [Jobs](bench/RESULTS.md#queue-workers), 10 Node workers, to BullMQ | %s | - | %.2f | - | - |\n",
		formatRate(results.number("10", "coordd, Node", "jobs a second")), results.number("10", "coordd, Node", "to BullMQ"))
	return table.String() + librariesRow(results)
}

func librariesRow(results resultPage) string {
	libraries := []string{"BullMQ", "Sidekiq", "RQ"}
	var rates, ratios []string
	for _, library := range libraries {
		rates = append(rates, formatRate(results.number(library, "coordd, 1 group", "jobs a second")))
		ratios = append(ratios, fmt.Sprintf("%.2f", results.number(library, "coordd, 1 group", "to Redis")))
	}
	return fmt.Sprintf("| [%s](bench/RESULTS.md#job-libraries), one process | %s | - | %s | - | - |\n",
		strings.Join(libraries, "/"), strings.Join(rates, "/"), strings.Join(ratios, "/"))
}

func TestReadmeIsShort(t *testing.T) {
	const limit = 800
	if words := len(strings.Fields(read(t, readme))); words >= limit {
		t.Errorf("README.md has %d words; keep it under %d, and move details to the manual", words, limit)
	}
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
