package integration

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/health"
	"coordd/internal/testing/testrig/cluster"
)

const (
	statusStale = 3
	// staleWithin leaves a busy machine some time, and is well below the request-timeout of these nodes.
	staleWithin    = 8 * time.Second
	requestTimeout = "30s"
)

// listings maps each listing to a part of its output after seedListings.
var listings = map[string]string{
	"pool list": "svc:web", "pool show svc:web": "a:80", "locks": "host-1", "queue list": "mail", "queue ready mail": "waiting",
	"queue jobs mail": "running", "queue failures mail": "refused", "queue dead mail": "refused", "queue schedules mail": "daily",
}

func seedListings(t *testing.T, node *cluster.Node) {
	for _, line := range []string{
		"ZADD svc:web 1 a:80", "LOCK report host-1 3600000", "RPUSH mail running", "RESERVE mail worker PX 3600000", "RPUSH mail bad",
		"SCHEDULE mail digest DELAY 3600000 ID daily", "ACL SETUSER viewer on >pw %R~* +@read +readonly +config|get",
	} {
		node.Do(t, strings.Fields(line)...)
	}
	ticket := node.Do(t, "RESERVE", "mail", "worker", "PX", "3600000").Elems[0].Int
	node.Do(t, "DEADLETTER", "mail", fmt.Sprint(ticket), "ERROR", "refused")
	node.Do(t, "RPUSH", "mail", "waiting")
	node.Do(t, "DBSIZE") // this node has applied it all
}

// expectListing may be called concurrently. It returns standard output.
func expectListing(t *testing.T, spec cluster.Spec, status int, want string) string {
	began := time.Now()
	stdout, stderr, code, err := cluster.Run(spec, "", shellWithin)
	took := time.Since(began)
	t.Logf("%v took %v", spec.Args, took)
	warned := strings.Contains(stderr, "may be out of date")
	if err != nil || code != status || !strings.Contains(stdout+stderr, want) || warned != (status == statusStale) || took > staleWithin {
		t.Errorf("%v: status %d after %v, %q, %q, %v; want %d and %q", spec.Args, code, took, stdout, stderr, err, status, want)
	}
	return stdout
}

// expectListings runs every listing, as a table and as JSON.
func expectListings(t *testing.T, node *cluster.Node, status int, flags ...string) {
	var runs sync.WaitGroup
	defer runs.Wait()
	for line, want := range listings {
		args := append(strings.Fields(line), flags...)
		table, asJSON := shellSpec(t, node, args...), shellSpec(t, node, slices.Concat(args, []string{"--json"})...)
		runs.Go(func() {
			if out := expectListing(t, table, status, want); strings.Contains(out, "possibly out of date") != (status == statusStale) {
				t.Errorf("%s: wrong mark in %q", line, out)
			}
			var rows []struct{ Stale bool }
			err := json.Unmarshal([]byte(expectListing(t, asJSON, status, want)), &rows)
			if err != nil || len(rows) != 1 || rows[0].Stale != (status == statusStale) {
				t.Errorf("%s --json: %v, %v", line, rows, err)
			}
		})
	}
}

func TestListingsWithoutAQuorum(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		settings, flags string
		lose            func(*cluster.Node, cluster.T)
	}{
		"killed peers":          {lose: (*cluster.Node).Kill},
		"frozen peers":          {lose: (*cluster.Node).Pause, settings: "--groups 6"},
		"hidden cluster":        {lose: (*cluster.Node).Kill, settings: "--cluster-enabled no"},
		"ACL user":              {lose: (*cluster.Node).Kill, flags: "--user viewer -a pw"},
		"short request timeout": {lose: (*cluster.Node).Kill, settings: "--request-timeout 900ms"},
	} {
		t.Run(name, func(t *testing.T) {
			settings := append([]string{"--request-timeout", requestTimeout}, strings.Fields(c.settings)...)
			nodes := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Args: settings})
			nodes.WaitUpgraded(t)
			survivor, flags := nodes.Nodes[0], strings.Fields(c.flags)
			seedListings(t, survivor)
			expectListings(t, survivor, 0, flags...)
			for _, peer := range nodes.Others(survivor) {
				c.lose(peer, t)
			}
			expectListings(t, survivor, statusStale, flags...)
			expectListing(t, shellSpec(t, survivor, "locks", "--json", "--db", "1"), statusStale, "[]\n")
			lostFirst := nodes.Nodes[1].Addr + "," + survivor.Addr
			expectListing(t, shellSpec(t, survivor, "locks", "--addr", lostFirst), statusStale, "the copy of "+survivor.Addr)
		})
	}
}

// With one replica of each group, the loss of a node takes groups of which the others have no copy.
func TestListingsWithoutACopy(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Args: []string{"--groups", "3", "--replicas", "1", "--request-timeout", requestTimeout}})
	c.WaitUpgraded(t)
	var report health.Report
	cluster.Poll(t, shellWithin, "one group on each node", func() error {
		err := json.Unmarshal([]byte(c.Nodes[0].Do(t, "CLUSTER", "STATUS").Str), &report)
		if err != nil || report.Rebalancing || slices.ContainsFunc(report.Nodes, func(n health.Node) bool { return len(n.Hosts) != 1 }) {
			return fmt.Errorf("got %+v, %v", report.Nodes, err)
		}
		return nil
	})
	for _, n := range c.Nodes { // it learns of its removal from a group after the leader has reported that
		cluster.Poll(t, shellWithin, n.Name+" to stop using its other replicas", func() error {
			var hosted []int
			for group := 1; group <= len(c.Nodes); group++ {
				if r, err := n.Raft(group); err != nil || r.Role != "none" {
					hosted = append(hosted, group)
				}
			}
			if len(hosted) != 1 {
				return fmt.Errorf("it has groups %v", hosted)
			}
			return nil
		})
	}
	seedListings(t, c.Nodes[0])
	locations, err := report.Locate([]string{"svc:web"})
	if err != nil {
		t.Fatal(err)
	}
	host := slices.IndexFunc(c.Nodes, func(n *cluster.Node) bool { return n.Addr == locations[0].Leader.Name })
	others := c.Others(c.Nodes[host])
	others[0].Kill(t)
	expectListing(t, shellSpec(t, others[1], "pool", "show", "svc:web"), 0, "a:80")
	expectListing(t, shellSpec(t, others[1], "pool", "list"), 1, "has no copy of group")
}
