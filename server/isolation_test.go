package server_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/commands/core"
	"coordd/frontend/shard"
	"coordd/internal/testing/testwait"
)

func TestOnlyAPartialRemoteViewStopsEarly(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 2, [][]int{{0}})
	const size = 600_000 // two fill a message from the leader
	must(t, c.client(0).Set(t.Context(), "k", strings.Repeat("v", size), 0).Err())
	var reads [][]byte
	for i := range 5 {
		reads = append(reads, core.EncodeCommand(nil, 0, []string{"GETRANGE", "k", fmt.Sprint(i), "-1"}))
	}
	group := c.Nodes[1].Server().Node().Shards().Group(0)
	for want, ctx := range map[int]context.Context{5: t.Context(), 2: shard.Partial(t.Context())} {
		replies, err := group.View(ctx, reads)
		if must(t, err); len(replies) != want {
			t.Errorf("%d replies, want %d", len(replies), want)
		}
		for i, reply := range replies {
			if len(reply.Str) != size-i {
				t.Errorf("reply %d of %d has %d bytes", i, want, len(reply.Str))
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
	testwait.Until(t, "SCRIPT KILL to find the scripts", func() bool { return other.ScriptKill(t.Context()).Err() == nil })
	cmds := <-done
	if err := cmds[len(cmds)-1].Err(); !redis.HasErrorPrefix(err, "Script killed") {
		t.Errorf("the last script: %v", err)
	}
}
