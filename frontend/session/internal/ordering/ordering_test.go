package ordering

import (
	"testing"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/txn"
)

type fakeSubscriptions struct {
	Subscriptions
	events bool
}

func (s fakeSubscriptions) EventsEnabled() bool { return s.events }

func TestRolesOfAPipeline(t *testing.T) {
	with := func(traits trait.Set) *core.Spec { return &core.Spec{Traits: traits} }
	set, queue := &core.Spec{Flags: core.Write}, []txn.Command{{Spec: with(trait.Subscribes)}}
	for name, c := range map[string]struct {
		specs  []*core.Spec
		events bool
		pushes int64
		roles  trait.Set
		last   uint64
	}{
		"plain":           {specs: []*core.Spec{set, nil}},
		"keyspace events": {specs: []*core.Spec{set, nil}, events: true, roles: trait.MayPublish, last: 1},
		"push":            {specs: []*core.Spec{set, with(trait.AddsData)}, roles: trait.MayPublish, last: 2},
		"nothing blocks":  {specs: []*core.Spec{with(trait.AddsData)}, pushes: orderedPushes},
		"transaction":     {specs: []*core.Spec{with(trait.Exec), set}, roles: trait.Subscribes, last: 1},
	} {
		turn := &Turn{Node: &Node{Subscriptions: fakeSubscriptions{events: c.events}}}
		turn.Node.pushes.Store(c.pushes)
		if roles := turn.classify(1, c.specs, queue); roles != c.roles || turn.last != c.last {
			t.Errorf("%s: roles %b up to command %d, want %b up to %d", name, roles, turn.last, c.roles, c.last)
		}
	}
}
