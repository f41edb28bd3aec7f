package shardtest

import (
	"context"
	"slices"

	"coordd/commands"
	"coordd/commands/core"
	movestate "coordd/commands/state/move"
	"coordd/frontend/move"
	"coordd/frontend/shard"
	"coordd/resp"
	"coordd/ring"
)

// Commands must be part of the table of a cluster whose slots move.
func Commands(table func() *commands.Table) core.Group { return movestate.Commands(table) }

// SlotsOf returns the slots of keys.
func SlotsOf(keys ...string) (set ring.SlotSet) {
	for _, key := range keys {
		set.Add(ring.SlotOf(key))
	}
	return set
}

// Move is a move of slots that a test takes step by step, one at a time. Steps panic on errors.
type Move struct {
	cluster *Cluster
	move    move.Move
	held    [][]byte // the destination's commands after the release
}

// Move is Release, Activate and Finish.
func (c *Cluster) Move(set ring.SlotSet, to int) {
	m := c.Release(set, to)
	m.Activate()
	m.Finish()
}

// Release moves slots of one group up to the point where no group serves them. It creates
// the destination if necessary.
func (c *Cluster) Release(set ring.SlotSet, to int) *Move {
	ctx, current := context.Background(), *c.Map()
	for current.Groups <= to {
		c.open(current.Groups, ring.SlotSet{})
		current.Groups++
		c.publish(current)
	}
	m := &Move{cluster: c, move: move.Move{ID: current.Epoch + 1, Slots: set, To: to}}
	for first := range set.Ranges() {
		m.move.From = current.Owner(first)
	}
	replica := func(index int) shard.Group {
		g := &group{cluster: c, index: index}
		g.hosted.Store(true)
		must(move.Init(ctx, g, current.Ring.SlotsOf(index+1)))
		return g
	}
	m.move.Source, m.move.Dest = replica(m.move.From), destination{replica(to), m}
	must(m.move.Transfer(ctx))
	return m
}

// Activate makes the destination serve the slots. The map does not change yet.
func (m *Move) Activate() {
	replies, err := m.cluster.logs[m.move.To].propose(m.held)
	must(err)
	for _, reply := range replies {
		if resp.Kind(reply[0]) != resp.OK.Kind {
			panic("shardtest: " + string(reply))
		}
	}
}

// Finish publishes the new map and purges the source.
func (m *Move) Finish() {
	next := *m.cluster.Map()
	next.Epoch, next.Ring = m.move.ID, next.Ring.Assign(m.move.Slots, m.move.To+1)
	m.cluster.publish(next)
	must(m.move.Purge(context.Background()))
}

// destination holds proposals back once the source has released the slots.
type destination struct {
	shard.Group
	of *Move
}

func (d destination) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	source, err := move.StateOf(ctx, d.of.move.Source)
	if must(err); source.Out.Phase != movestate.Released {
		return d.Group.Propose(ctx, cmds)
	}
	d.of.held = append(d.of.held, cmds...)
	return slices.Repeat([][]byte{resp.OK.Append(nil, resp.Wire)}, len(cmds)), nil
}

func must(err error) {
	if err != nil {
		panic("shardtest: " + err.Error())
	}
}
