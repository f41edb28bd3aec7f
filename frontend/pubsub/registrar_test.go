package pubsub

import (
	"fmt"
	"testing"

	pubsubstate "coordd/commands/state/pubsub"
)

// toldRig is a part whose registrations the test makes and counts itself.
func toldRig(t *testing.T) (p *part, join func(channel string) *change) {
	r := newRig(t, 1, 1)
	p = newPart(r.nodes[0].hub, r.nodes[0].hub.place.Load(), 0)
	p.running = true // nobody else tells
	return p, func(channel string) *change {
		c := &change{part: p, name: pubsubstate.Topic{Kind: pubsubstate.Channel, Text: channel}, client: r.dial(0, 2).Client, joins: true, subscriber: &subscriber{}}
		p.begin(c)
		return c
	}
}

// Who has been told of is counted with that registration, however many are told of
// after it.
func TestCountedWithTheFirstThatTells(t *testing.T) {
	p, join := toldRig(t)
	first := join("c")
	p.gather()
	second := join("c")
	p.gather()
	p.counted(1)
	if !first.settled || second.settled {
		t.Errorf("of two who joined one after the other, the first registration counts: %v, %v", first.settled, second.settled)
	}
}

// What a registration that failed has told of is not counted with the next one, unless
// that tells of it, too: there may be more to tell than fits.
func TestNotCountedWithAnother(t *testing.T) {
	p, join := toldRig(t)
	all := map[pubsubstate.Topic]*change{}
	joinMany := func(name string) {
		for i := range batchNames {
			c := join(fmt.Sprint(name, i))
			all[c.name] = c
		}
	}
	joinMany("a")
	_, names := p.gather()
	p.untold(1, names)
	joinMany("b")
	_, names = p.gather()
	p.counted(2)
	for _, name := range names {
		if !all[name].settled {
			t.Fatalf("%s was told of and is not counted", name.Text)
		}
		delete(all, name)
	}
	for name, c := range all {
		if c.settled {
			t.Fatalf("%s was not told of and is counted", name.Text)
		}
	}
}
