package server_test

import (
	"fmt"
	"strings"
	"testing"

	"coordd/internal/testwait"
)

func TestDiscoverySurvivesTheLossOfTheFirstGroup(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 3, [][]int{{0}, {1}})
	expect := func(node int, line, want string) {
		t.Helper()
		db := c.client(node)
		testwait.Until(t, line+" to show "+want, func() bool { return strings.Contains(fmt.Sprint(runLine(db, line).Val()), want) })
	}
	const master = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"
	c.Nodes[0].Kill()
	for node := 1; node <= 2; node++ {
		expect(node, master, port(c.Nodes[1].Addr()))
		expect(node, "CLUSTER INFO", "cluster_state:ok\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:8192")
	}
	expect(1, "ROLE", "master")

	c.Nodes[0].Restart()
	expect(2, master, port(c.Nodes[0].Addr()))
	expect(1, "ROLE", "slave")
}

func TestReshardPlanNamesNodesWithoutClusterPort(t *testing.T) {
	t.Parallel()
	for groups, want := range map[int]bool{1: true, 2: false} { // servertest opens it for several groups
		c := startPlaced(t, 1, make([][]int, groups))
		plan, err := runLine(c.client(0), "CLUSTER RESHARD PLAN 3").Text()
		must(t, err)
		if strings.Contains(plan, c.Nodes[0].Addr()) != want {
			t.Errorf("with %d groups, the plan is %s", groups, plan)
		}
	}
}
