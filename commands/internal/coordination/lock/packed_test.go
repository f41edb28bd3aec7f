package lock_test

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"coordd/commands/internal/enginetest"
	"coordd/resp"
)

// A lock with a long name is never taken or released in compact form.
func TestCompactLocksBehaveLikeOthers(t *testing.T) {
	names := [2]string{"short", strings.Repeat("long", 10_000)}
	lines := []string{
		"LOCK NAME a 20", "LOCK NAME b 30", "LOCK NAME a 20 SHARED", "LOCK NAME b 30 SHARED", "LOCK NAME a 20 PERMITS 2", "LOCK NAME b 10 PERMITS 2",
		"LOCK NAME a 40 TOKEN 1", "UNLOCK NAME a", "UNLOCK NAME b", "UNLOCK NAME a TOKEN 2", "FENCE NAME 1 DEL k", "FENCE NAME 2 DEL k",
		"SET NAME v PX 10", "DEL NAME", "DBSIZE", "LOCKINFO NAME",
	}
	rapid.Check(t, func(t *rapid.T) {
		logs, now := [2]*enginetest.Log{enginetest.NewLog(t), enginetest.NewLog(t)}, int64(1000)
		for range 40 {
			now += enginetest.OneOf(t, []int64{0, 0, 1, 10})
			line := enginetest.OneOf(t, lines)
			var seen [2]string
			for i, log := range logs {
				var effects enginetest.Recorder
				log.Engine.Observe(effects.Record)
				log.Engine.Listen(enginetest.AllClasses)
				reply := log.Do(now, strings.Fields(strings.ReplaceAll(line, "NAME", names[i]))...)
				if reply.IsError() {
					reply = resp.Error(strings.Fields(reply.Str)[0]) // the rest may have a part of the name
				}
				seen[i] = strings.ReplaceAll(fmt.Sprint(string(reply.Append(nil, resp.Wire)), effects, log.Engine.NextDeadline()), names[i], "NAME")
			}
			if seen[0] != seen[1] {
				t.Fatalf("%s: got %q, want %q", line, seen[0], seen[1])
			}
			if logs[0].Restored().Engine.Hash() != logs[0].Engine.Hash() {
				t.Fatalf("%s: the snapshot has another state", line)
			}
		}
	})
}
