package ordering

import (
	"testing"

	"coordd/commands"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/txn"
)

type fakeSubscriptions struct {
	Subscriptions
	events bool
}

func (s fakeSubscriptions) EventsEnabled() bool { return s.events }

func TestRolesOfAPipeline(t *testing.T) {
	with := func(traits trait.Set) *commands.Spec { return &commands.Spec{Traits: traits} }
	set, queue := &commands.Spec{Flags: commands.Write}, []txn.Command{{Spec: with(trait.Subscribes)}}
	for name, c := range map[string]struct {
		specs  []*commands.Spec
		events bool
		pushes int64
		roles  trait.Set
		last   uint64
	}{
		"plain":           {specs: []*commands.Spec{set, nil}},
		"keyspace events": {specs: []*commands.Spec{set, nil}, events: true, roles: trait.MayPublish, last: 1},
		"push":            {specs: []*commands.Spec{set, with(trait.AddsData)}, roles: trait.MayPublish, last: 2},
		"nothing blocks":  {specs: []*commands.Spec{with(trait.AddsData)}, pushes: orderedPushes},
		"transaction":     {specs: []*commands.Spec{with(trait.Exec), set}, roles: trait.Subscribes, last: 1},
	} {
		turn := &Turn{Node: &Node{Subscriptions: fakeSubscriptions{events: c.events}}}
		turn.Node.pushes.Store(c.pushes)
		if roles := turn.classify(1, c.specs, queue); roles != c.roles || turn.last != c.last {
			t.Errorf("%s: roles %b up to command %d, want %b up to %d", name, roles, turn.last, c.roles, c.last)
		}
	}
}
