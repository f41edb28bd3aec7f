package commands_test

import (
	"fmt"
	"strings"
	"testing"

	"coordd/commands/internal/enginetest"
)

// Each deadline is set at log time 100 s and wall time 150 s, and lasts 60 s. Ten seconds
// later, of which seven were an outage, the wall clock steps 20 s forward.
func TestEachDeadlineUsesItsClock(t *testing.T) {
	const lease, relative, absolute = 57_000, 50_000, 30_000
	for _, c := range []struct {
		setup, query string
		left         int64
	}{
		{"SET k v EX 60", "PTTL k", relative},
		{"SET k v EXAT 210", "PTTL k", absolute},
		{"SET k v EXAT 210; SET k w KEEPTTL; RENAME k j", "PTTL j", absolute},
		{"SET k v EXAT 210; EXPIRE k 60", "PTTL k", relative},
		{"SET k v; PEXPIREAT k 210000", "PTTL k", absolute},
		{"SET k v; GETEX k PXAT 210000", "PTTL k", absolute},
		{"CL.THROTTLE k 0 1 60", "PTTL k", relative},
		{"LOCK k me 60000", "LOCKINFO k", lease},
		{"LOCK k me 1; EXPIRE k 60", "PTTL k", lease},
		{"LOCK k me 1; EXPIREAT k 210", "LOCKINFO k", absolute},
		{"SADD k m; EXPIREMEMBER k m 60", "PICKINFO k", lease},
		{"HSET k m v; PEXPIREMEMBER k m 60000", "PTTL k m", lease},
		{"SADD k m; EXPIREMEMBERAT k m 210", "PTTL k m", absolute},
		{"SADD k m; PICKMARK k m DOWN PX 60000", "PICKINFO k", lease},
		{"SADD k m; PICK k LEAST PX 60000", "", lease},
		{"LPUSH k job; RESERVE k w PX 60000", "QUEUEINFO k", lease},
		{"LPUSH k job; RESERVE k w PX 1; EXTEND k 1 PX 60000", "QUEUEINFO k", lease},
		{"LPUSH k job; RESERVE k w PX 1; NACK k 1 DELAY 60000", "QUEUEINFO k", relative},
		{"SCHEDULE k job DELAY 60000", "QUEUEINFO k", relative},
		{"SCHEDULE k job AT 210000", "SCHEDULESCAN k 0", absolute},
	} {
		e := enginetest.NewEngine()
		e.AdjustClocks(3000, 50_000)
		replies := enginetest.Apply(e, 100, strings.Split(c.setup, "; ")...)
		e.AdjustClocks(7000, 70_000)
		enginetest.Apply(e, 110)
		if left := e.NextDeadline() - 110_000; left != c.left {
			t.Errorf("%s (%q): due in %d ms, want %d", c.setup, replies, left, c.left)
		}
		if c.query == "" {
			continue
		}
		if got := enginetest.Apply(e, 110, c.query)[0]; !strings.Contains(got, fmt.Sprintf(":%d\r\n", c.left)) {
			t.Errorf("%s: %s answers %q, want %d in it", c.setup, c.query, got, c.left)
		}
	}
}
