package feature

import (
	"testing"

	"coordd/internal/features"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/registry"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/route"
)

// groups are replicas at fixed versions. They cannot read, so any wait for a leader panics.
type groups struct {
	Groups
	locals []*route.Local
}

func (g groups) Locals() []*route.Local { return g.locals }
func (g groups) Placed() bool           { return false }

func TestRequireDoesNotWaitForALeaderlessGroup(t *testing.T) {
	var g groups
	for id, version := range []int{features.Latest, features.Oldest} {
		f := fsm.NewOffline(uint32(id), registry.New())
		f.Seed(1, version, 0, 0)
		g.locals = append(g.locals, &route.Local{Replica: &replica.Replica{FSM: f}})
	}
	if err := (&Versions{Groups: g}).Require(t.Context(), features.Latest); err != nil {
		t.Error(err)
	}
}
