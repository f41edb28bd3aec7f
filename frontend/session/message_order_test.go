package session

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/resp"
	"coordd/store"
)

type eventSwitch struct {
	PubSub
	enabled bool
}

func (s *eventSwitch) EventsEnabled() bool  { return s.enabled }
func (s *eventSwitch) Flush()               {}
func (s *eventSwitch) Sync(context.Context) {}

func TestOnlyPublishersThatChangeGroupsAreTagged(t *testing.T) {
	r := newRigOf(t, 2, "", core.Group{Name: "pubsub", Specs: []core.Spec{{
		Name: "publish", Arity: 3, Flags: core.Write, Traits: trait.MayPublish, Keys: core.Keys{First: 1, Last: 1, Step: 1},
		Since: "2.0.0", Summary: "Publishes.", Data: func(*store.Tx, []string) resp.Reply { return resp.OK },
	}}})
	events, tags := &eventSwitch{}, ""
	r.node.PubSub = events
	var keys [2]string
	for i := 0; keys[0] == "" || keys[1] == ""; i++ {
		keys[r.owner(fmt.Sprint(i))] = fmt.Sprint(i)
	}
	for _, l := range r.logs {
		l.Replicas[0].Observe(func(e *commands.Effects) {
			for _, effect := range e.Emitted {
				if o, ok := effect.(commands.Ordered); ok {
					tags += fmt.Sprint(o.After)
				}
			}
		})
	}
	for _, c := range []struct {
		pipeline string
		events   bool
		want     string // group, index and step
	}{
		{pipeline: "PUBLISH $0 x"},
		{pipeline: "SET $1 x"},
		{pipeline: "MULTI\nSET $1 x\nEXEC"},
		{pipeline: "PUBLISH $0 x"},
		{pipeline: "SET $1 x\nPUBLISH $1 x\nPUBLISH $1 x", want: "[{0 2 0 false}]"},
		{pipeline: "PUBLISH $1 x"},
		{pipeline: "MULTI\nSET $0 x\nPUBLISH $0 x\nEXEC", want: "[{1 4 0 false}]"},
		{pipeline: "SET $1 x", events: true, want: "[{0 3 0 false}]"},
	} {
		events.enabled, tags = c.events, ""
		replies := r.serve(strings.NewReplacer("$0", keys[0], "$1", keys[1]).Replace(c.pipeline))
		if tags != c.want || strings.Contains(replies, "-") {
			t.Errorf("%q: tags %q and replies %s, want %q", c.pipeline, tags, replies, c.want)
		}
	}
}
