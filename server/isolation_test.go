package server_test

import (
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/server/servertest"
)

func TestRequestBudgetFollowsTheSmallestNode(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 1, make([][]int, 1))
	db := c.client(0)
	refused := func(args ...any) bool {
		err := db.Do(t.Context(), args...).Err()
		return err != nil && strings.Contains(err.Error(), "-max-memory")
	}
	setRange, script := []any{"SETRANGE", "k", 3 << 20, "x"}, []any{"EVAL", "return #string.rep('x', 3e6)", 0}
	if refused(setRange...) || refused(script...) {
		t.Fatal("refused without a limit")
	}
	c.AddNode(servertest.WithSetting("request-max-memory", "2mb"))
	eventually(t, "the new node's budget", func() bool {
		return db.Del(t.Context(), "k").Err() == nil && refused(setRange...) && refused(script...)
	})
	must(t, db.ConfigSet(t.Context(), "request-max-memory", "8mb").Err())
	eventually(t, "the cluster's budget", func() bool { return !refused(setRange...) && !refused(script...) })
}

func TestLargeRepliesOfAPipelineThroughAnyNode(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 2, [][]int{{0}})
	value := strings.Repeat("v", 600_000)
	for node := range c.Nodes {
		cmds, err := c.client(node).Pipelined(t.Context(), func(p redis.Pipeliner) error {
			for i := range 3 {
				p.Set(t.Context(), "k", value[i:], 0)
				for range 8 {
					p.Get(t.Context(), "k")
				}
			}
			return nil
		})
		must(t, err)
		for i, cmd := range cmds {
			if get, ok := cmd.(*redis.StringCmd); ok && get.Val() != value[i/9:] {
				t.Errorf("node %d, command %d: %d bytes", node, i, len(get.Val()))
			}
		}
	}
}

func TestScriptKillReachesOtherNodes(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 2, make([][]int, 1))
	db, other := c.client(0), c.client(1)
	must(t, db.ConfigSet(t.Context(), "script-max-steps", "100000000").Err())
	if err := other.ScriptKill(t.Context()).Err(); !redis.HasErrorPrefix(err, "NOTBUSY") {
		t.Errorf("SCRIPT KILL without a script: %v", err)
	}
	done := make(chan []redis.Cmder)
	go func() {
		cmds, _ := db.Pipelined(t.Context(), func(p redis.Pipeliner) error {
			for range 50 {
				p.Eval(t.Context(), "while true do end", nil)
			}
			return nil
		})
		done <- cmds
	}()
	eventually(t, "SCRIPT KILL to find the scripts", func() bool { return other.ScriptKill(t.Context()).Err() == nil })
	cmds := <-done
	if err := cmds[len(cmds)-1].Err(); !redis.HasErrorPrefix(err, "Script killed") {
		t.Errorf("the last script: %v", err)
	}
}
