package runner

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// The pages in bench/, which the suites share.
const (
	ResultsPage = "RESULTS.md"
	ScalingPage = "SCALING.md"
	CostsPage   = "COSTS.md"
)

// Section begins a section of the suite's page. peers are the other systems, with their versions.
// Each section names its CPU, because a later run elsewhere may replace the machine table.
func (b *B) Section(title string, peers ...string) {
	setting := strings.Join(append([]string{describeCPU()}, peers...), "; ")
	b.Text("## %s", title)
	b.Text("Measured by `%s` on %s at %s (%s).", b.command, time.Now().Format(time.DateOnly), cmp.Or(b.label, b.commit()), setting)
}

// mergeSections puts the sections of a run's output into a page. A section replaces the one with
// the same title, including its subsections, or is added at the end.
func mergeSections(page, output string) string {
	const heading = "\n## "
	merged := strings.Split("\n"+page, heading)
	for _, section := range strings.Split("\n"+output, heading)[1:] {
		title, _, _ := strings.Cut(section, "\n")
		if i := slices.IndexFunc(merged, func(s string) bool { return strings.HasPrefix(s, title+"\n") }); i >= 0 {
			merged[i] = section
		} else {
			merged = append(merged, section)
		}
	}
	return strings.TrimLeft(strings.Join(merged, heading), "\n")
}
