package route

import (
	"testing"
	"testing/synctest"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/rpc"
)

func TestARouteFollowsTheNewestLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := NewTable(Config{Context: t.Context(), Activity: new(wait.Activity), Go: func(func()) {}, HeartbeatTimeout: time.Second}, rpc.NewServer(nil, nil))
		table.Grow(1)
		l := locator{Table: table}
		leads := func(node string, groups map[uint32]monitor.Group, want string) {
			t.Helper()
			l.learn(monitor.Answer{Node: cluster.Member{ID: node}, Report: monitor.Report{Groups: groups}})
			if got, _ := table.Route(1).Leader(); got != want {
				t.Errorf("the leader is %q, want %q", got, want)
			}
		}
		leads("a", map[uint32]monitor.Group{1: {Term: 5}}, "a")
		leads("b", map[uint32]monitor.Group{1: {Term: 4}}, "a")
		leads("a", nil, "a") // no answer
		leads("a", map[uint32]monitor.Group{}, "")
		leads("b", map[uint32]monitor.Group{1: {Term: 6}}, "b")
		time.Sleep(table.viewLifetime())
		leads("b", nil, "")
	})
}
