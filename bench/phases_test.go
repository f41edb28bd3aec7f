package main

import (
	"strings"
	"sync/atomic"
	"testing"

	"coordd/resp"
)

func TestParseTerm(t *testing.T) {
	const page = "# Raft\r\nraft_groups:2\r\n" +
		"raft_group_1:role=leader,term=7,leader=x,applied=4\r\nraft_group_2:role=follower,term=12,leader=y\r\n"
	if got, err := parseTerm(page); err != nil || got != 19 {
		t.Errorf("%d, %v, want 19", got, err)
	}
	if _, err := parseTerm("# Raft\r\nraft_groups:0\r\n"); err == nil {
		t.Error("no error for a page without terms")
	}
}

func TestParseInfo(t *testing.T) {
	const page = "# Memory\r\nused_memory_rss:99\r\nused_memory:1472480\r\nmem_allocator:go\r\n"
	if got, err := parseInfo(page, "used_memory"); err != nil || got != 1472480 {
		t.Errorf("%v, %v", got, err)
	}
	for _, field := range []string{"used", "mem_allocator"} {
		if _, err := parseInfo(page, field); err == nil {
			t.Errorf("no error for %s", field)
		}
	}
}

func TestFillDoesEachCommandOnce(t *testing.T) {
	const n = 2*fillBatch + 7
	var seen [n]atomic.Int64
	addr := serve(t, func(cmd []string) resp.Reply {
		for i := range n {
			if setKey(i)[1] == cmd[1] {
				seen[i].Add(1)
			}
		}
		return resp.OK
	})
	if err := fill(t.Context(), addr, n, setKey); err != nil {
		t.Fatal(err)
	}
	for i := range seen {
		if seen[i].Load() != 1 {
			t.Fatalf("command %d was carried out %d times", i, seen[i].Load())
		}
	}
	refusing := serve(t, func([]string) resp.Reply { return resp.Error("OOM no room") })
	if err := fill(t.Context(), refusing, 3, setKey); err == nil || !strings.Contains(err.Error(), "OOM") {
		t.Errorf("error %v", err)
	}
}

func TestProcessStartsAgain(t *testing.T) {
	p, err := start("sleeper", "", t.TempDir(), "sleep", "60")
	if err != nil {
		t.Fatal(err)
	}
	p.Kill()
	again, err := p.again()
	if err != nil {
		t.Fatal(err)
	}
	defer again.Stop()
	if again.Cmd.Process.Pid == p.Cmd.Process.Pid || again.Ended() != nil {
		t.Error("it does not run anew")
	}
	if again.residentBytes() <= 0 {
		t.Error("a running process has no memory")
	}
}

func TestUhahaReady(t *testing.T) {
	for name, c := range map[string]struct {
		nodes []string // roles, the first is the one that is asked
		want  string   // in the error; "": ready
	}{
		"ready":          {[]string{"master", "slave", "slave"}, ""},
		"one is missing": {[]string{"master", "slave"}, "2 of 3 nodes"},
		"another leads":  {[]string{"slave", "master", "slave"}, "another node leads"},
	} {
		var addr string
		addr = serve(t, func(cmd []string) resp.Reply {
			if cmd[0] != "CLUSTER" {
				return resp.Null
			}
			page := ""
			for i, role := range c.nodes {
				at := addr
				if i > 0 {
					at = "127.0.0.1:1"
				}
				page += "id " + at + "@1 " + role + " - 0 0 connected 0-16383\n"
			}
			return resp.Bulk(page)
		})
		err := uhahaReady(t.Context(), addr, 3)
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: error %v", name, err)
		}
	}
	refusing := serve(t, func([]string) resp.Reply { return resp.Error("CLUSTERDOWN The cluster is down") })
	if err := uhahaReady(t.Context(), refusing, 1); err == nil || !strings.Contains(err.Error(), "CLUSTERDOWN") {
		t.Errorf("error %v", err)
	}
}

func TestPhasesAreShownWhenMeasured(t *testing.T) {
	rep := testReport()
	if page := string(rep.render()); strings.Contains(page, "small strings\n") {
		t.Error("a phase is shown that did not take place")
	}
	rep.large = []largeRow{
		{name: "Redis", resident: 120, used: 100, restarts: []float64{2, 2}},
		{name: "coordd, 1 node", resident: 150, used: 110, restarts: []float64{1, 1}},
	}
	during := crowdRow{saves: []float64{1, 3}, sample: sample{perSecond: 9000}}
	during.quantileMillis[8] = 25
	rep.crowd = []crowdRow{{sample: sample{perSecond: 10000}}, during}
	page := string(rep.render())
	for _, want := range []string{
		"| Redis | 120 (100) | 2.00 (0 %) |\n| coordd, 1 node | 150 (110) | 1.00 (0 %) |\n",
		"| 0 | - | 10000 |", "| 2 | 2.00 | 9000 |", " 25.00 |",
		"| p50 | p75 | p90 | p95 | p99 | p99.5 | p99.9 | slowest |\n",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}
