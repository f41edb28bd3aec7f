package status

import (
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/admin"
	"coordd/store"
)

func TestCountersSkipReplayAndRestartAtReset(t *testing.T) {
	var served uint64
	c := Counters{Started: time.UnixMilli(100), Read: func() admin.Node { return admin.Node{Commands: served} }}
	apply := func(now int64) {
		served++
		c.CountExpired(&commands.Effects{Now: now, Touched: []store.Touch{{Expired: true}, {ExpiredMembers: 3}, {}}})
	}
	apply(99)
	apply(100)
	c.Reset()
	apply(101)
	if n := c.Total(); n.Commands != 3 || n.Expired != 2 || n.ExpiredMembers != 6 {
		t.Errorf("total: %d commands, %d keys, %d members", n.Commands, n.Expired, n.ExpiredMembers)
	}
	if n := c.SinceReset(); n.Commands != 1 || n.Expired != 1 || n.ExpiredMembers != 3 {
		t.Errorf("since the reset: %d commands, %d keys, %d members", n.Commands, n.Expired, n.ExpiredMembers)
	}
}
