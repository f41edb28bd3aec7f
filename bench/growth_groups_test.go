package main

import (
	"bytes"
	"strings"
	"testing"
)

func TestGroupsAreComparedWithOneGroup(t *testing.T) {
	res := newResults(1)
	for _, l := range groupLoads {
		for _, n := range groupCounts {
			res.add(l.cell(n), 0, sample{perSecond: 20_000 - 1000*float64(n-1), p50Millis: 1, p99Millis: 2})
		}
	}
	c := &curves{}
	c.keepGroups(res)
	var page bytes.Buffer
	c.render(&page, "", nil)
	for _, want := range []string{
		"| 4 | 17000 | 1.00 | 2.00 | - |",
		"| 4 | 0.85 | 0.85 | 0.85 | 0.85 |\n",
		"| 16 | 0.25 | 0.25 | 0.25 | 0.25 |\n",
	} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %q:\n%s", want, &page)
		}
	}
}
