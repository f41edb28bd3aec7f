package main

import (
	"regexp"
	"strings"
	"testing"

	"coordd/internal/health"
	"coordd/internal/testing/testwait"
	"coordd/server/servertest"
)

func TestStatusSumsCommandsAcrossGroups(t *testing.T) {
	nodes := servertest.StartCluster(t, 2, servertest.WithSetting("groups", "3")).Nodes
	for _, node := range nodes {
		conn := dialNode(t, node.Addr())
		for _, args := range [][]string{ // report and web are in different groups
			{"MSET", "report", "1", "web", "2"},
			{"EVAL", "return redis.call('GET', 'web')", "1", "report"},
			{"EVAL", "return redis.call('GET', KEYS[1])", "1", "report"},
			{"GET", "web"},
		} {
			if _, err := conn.Call(args...); err != nil {
				t.Fatal(err)
			}
		}
	}
	want := regexp.MustCompile(`Across groups: +[\d.]+% of commands in the last minute \(4 of \d+\)\n`)
	testwait.Until(t, want.String(), func() bool {
		var out strings.Builder
		err := run(t.Context(), []string{"status", "--addr", nodes[0].Addr()}, &out, &out)
		t.Log(err, &out)
		return want.MatchString(out.String())
	})
}

func TestAcrossGroupsText(t *testing.T) {
	one := []health.Group{{ID: 0}, {ID: 1, Slots: [][2]int{{0, 9}, {10, 16383}}}}
	two := []health.Group{{ID: 0}, {ID: 1, Slots: [][2]int{{0, 9}}}, {ID: 2, Slots: [][2]int{{10, 16383}}}}
	busy, idle := health.Node{LastMinute: &health.Traffic{Commands: 8, AcrossGroups: 1}}, health.Node{LastMinute: &health.Traffic{}}
	for _, c := range []struct {
		groups []health.Group
		nodes  []health.Node
		want   string
	}{
		{one, []health.Node{busy}, ""},
		{two, []health.Node{{}}, ""}, // an older version
		{two, []health.Node{idle}, "0.0% of commands in the last minute (0 of 0)"},
		{two, []health.Node{busy, idle, busy}, "12.5% of commands in the last minute (2 of 16)"},
		{two, []health.Node{busy, {}}, "12.5% of commands in the last minute (1 of 8), on 1 of 2 nodes"},
	} {
		if got := acrossGroupsText(health.Report{Groups: c.groups, Nodes: c.nodes}); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
