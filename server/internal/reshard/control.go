package reshard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"coordd/frontend/move"
	"coordd/internal/reshardplan"
	"coordd/ring"
	"coordd/server/internal/shards"
)

// Cluster is one node's access to the registry and the groups, which are numbered from 1.
type Cluster interface {
	// Meta, SwapMeta and InitialGroups are those of raftfsm.Node.
	Meta(name string) (string, bool)
	SwapMeta(ctx context.Context, name, old, value string) (bool, error)
	InitialGroups() int
	// Sync makes Meta and Log reflect every acknowledged change of the registry.
	Sync(ctx context.Context) error
	// SetMap makes this node route by a slot map that is not in the registry yet.
	SetMap(value string) error
	// Log returns a group that exists.
	Log(group int) move.Log
	// Leads reports whether this node leads a group.
	Leads(group int) bool
	// Overfills reports whether a move from a group that this node hosts would add data to a
	// node that is out of memory or disk space.
	Overfills(from, to int) bool
	// Prepare creates the groups up to count and readies one of them to receive slots.
	Prepare(ctx context.Context, count, group int) error
}

// Status returns the latest plan.
func Status(ctx context.Context, c Cluster) (Plan, error) {
	if err := c.Sync(ctx); err != nil {
		return Plan{}, err
	}
	return localPlan(c)
}

// Start begins a reshard to that many groups, or returns it if it is already running.
func Start(ctx context.Context, c Cluster, groups int) (Plan, error) {
	return update(ctx, c, func(p *Plan, current ring.Ring) error {
		switch {
		case !p.Running():
			*p = Plan{ID: p.ID + 1, Groups: groups, MoveID: p.MoveID}
			advance(p, current)
		case p.Cancelled:
			return errors.New("the previous reshard is still being cancelled")
		case p.Groups != groups:
			return fmt.Errorf("a reshard to %d groups is running; wait for it or cancel it", p.Groups)
		}
		return nil
	})
}

// Cancel asks the running reshard, if any, to stop. Slots that have moved stay where they are.
func Cancel(ctx context.Context, c Cluster) (Plan, error) {
	return update(ctx, c, func(p *Plan, current ring.Ring) error {
		if p.Running() {
			if p.Cancelled = true; !p.Move.Started {
				advance(p, current)
			}
		}
		return nil
	})
}

// Preview returns the moves of a reshard, with the number of keys in each.
func Preview(ctx context.Context, c Cluster, groups int) (p reshardplan.Preview, err error) {
	if err := c.Sync(ctx); err != nil {
		return p, err
	}
	current, err := localRing(c)
	if err != nil {
		return p, err
	}
	p = reshardplan.Preview{CurrentGroups: current.Groups(), Groups: groups, Moves: Moves(current, groups)}
	for i, m := range p.Moves {
		if p.Moves[i].Keys, err = move.CountKeys(ctx, c.Log(m.From), m.Slots); err != nil {
			return p, fmt.Errorf("counting the keys of group %d: %w", m.From, err)
		}
	}
	return p, nil
}

func localPlan(c Cluster) (Plan, error) {
	value, _ := c.Meta(RegistryName)
	return Parse(value)
}

func localRing(c Cluster) (ring.Ring, error) {
	value, _ := c.Meta(shards.MapName)
	_, current, err := shards.DecodeMap(value, c.InitialGroups())
	return current, err
}

// update changes the plan by compare-and-swap.
func update(ctx context.Context, c Cluster, change func(p *Plan, current ring.Ring) error) (Plan, error) {
	if err := c.Sync(ctx); err != nil {
		return Plan{}, err
	}
	for {
		old, _ := c.Meta(RegistryName)
		p, errPlan := Parse(old)
		current, errRing := localRing(c) // read second, so that it is no older than the plan
		if err := errors.Join(errPlan, errRing); err != nil {
			return p, err
		}
		if err := change(&p, current); err != nil {
			return p, err
		}
		value, err := json.Marshal(p)
		if err != nil || p.ID == 0 || string(value) == old {
			return p, err
		}
		if swapped, err := c.SwapMeta(ctx, RegistryName, old, string(value)); swapped || err != nil {
			return p, err
		}
	}
}
