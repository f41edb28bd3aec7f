package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"coordd/server/internal/doctest"
)

func TestCountersPage(t *testing.T) {
	var table strings.Builder
	table.WriteString("| INFO field | metric | meaning |\n| --- | --- | --- |\n")
	for _, s := range append(new(Node).stats(), new(Node).otherStats()...) {
		labels := ""
		for pair := range slices.Chunk(s.Labels, 2) {
			labels += fmt.Sprintf(", `%s=%q`", pair[0], pair[1])
		}
		fmt.Fprintf(&table, "| `%s` | `%s`%s | %s |\n", s.Info, s.Metric, labels, s.Help)
	}
	doctest.Block(t, "../../../docs/reference/METRICS.md", strings.ReplaceAll(table.String(), "`` ", ""), *updateDocs)
}
