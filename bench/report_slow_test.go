package main

import (
	"strings"
	"testing"
	"time"
)

func TestSlowPage(t *testing.T) {
	cfg, err := parseTestFlags("-slow")
	if err != nil {
		t.Fatal(err)
	}
	res := newResults(1)
	res.syncs, res.trips = []time.Duration{2 * time.Millisecond}, []time.Duration{time.Millisecond}
	r := &slowRun{report: report{config: cfg, results: res}, systems: []*system{{name: coorddThree}, {name: etcdThree}}, during: map[cell]*observed{}}
	for _, l := range cfg.slow.loads() {
		res.add(l.cell(coorddThree), 0, sample{perSecond: 3000, p50Millis: 3.6, p99Millis: 5})
		res.add(l.cell(etcdThree), 0, sample{perSecond: 1000, p50Millis: 7.2, p99Millis: 20})
		r.during[l.cell(etcdThree)] = &observed{syncs: res.syncs}
	}
	page := string(r.render())
	for _, want := range []string{
		"| 50 clients | etcd, 3 nodes | 3.00 | 0.50 | 0.25 |\n",
		"| 1 client | etcd, 3 nodes | 1000 | 7.20, 20.00 | 2.00, 2.00 | - |\n",
		"| 1000 SET/s, open loop | etcd, 3 nodes | 3.00 | 0.50 | 0.25 |\n",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
}
