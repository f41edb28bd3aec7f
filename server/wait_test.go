package server_test

import (
	"strings"
	"testing"

	"coordd/internal/testing/testwait"
	"coordd/server/servertest"
)

func TestWaitCountsCopiesThatExist(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 4, [][]int{{0, 1, 2}, {0, 1, 3}}, servertest.WithSetting("request-timeout", "20s"))
	keys := strings.NewReplacer("FIRST", keyIn(1, 2, "k"), "SECOND", keyIn(2, 2, "k"))
	// Each node is a leader, a follower or no host of the first group.
	atEachNode := func(script string) {
		t.Helper()
		for _, node := range c.running() {
			play(t, keys.Replace(script), c.client(node))
		}
	}
	const complete = `
		MSET FIRST v SECOND v -> OK
		WAIT 2 0 -> 2
		WAIT 9 0 -> 2
		WAITAOF 1 2 0 -> [1 2]`
	atEachNode(complete)

	c.Nodes[2].Kill()
	atEachNode(`
		SET SECOND v -> OK
		WAIT 2 0 -> 2
		SET FIRST v -> OK
		WAIT 2 20 -> 1
		WAITAOF 1 2 20 -> [1 1]
		WAIT 1 0 -> 1`)
	play(t, "WAIT 2 0 -> 1", c.client(0))

	c.Nodes[2].Restart()
	db := c.client(0)
	testwait.Until(t, "the third copy", func() bool { return runLine(db, "WAIT 2 0").Val() == int64(2) })
}

func TestWaitFailsWithoutAMajority(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 3, [][]int{nil}, servertest.WithSetting("request-timeout", "2s"))
	leader := c.leaderOf(1)
	c.Partition(c.Nodes[leader])
	play(t, "WAIT 1 10 -> CLUSTERDOWN", c.client(leader))
}
