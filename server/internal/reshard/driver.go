package reshard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"coordd/commands"
	movestate "coordd/commands/state/move"
	"coordd/frontend/crossgroup"
	"coordd/frontend/move"
	"coordd/internal/wait"
	"coordd/ring"
	"coordd/server/internal/shards"
)

const (
	// maxMoveKeys bounds the data that exists twice, and what a new leader copies again
	// while clients wait. A single slot may exceed it.
	maxMoveKeys = 100_000
	// takeoverDelay lets a leader that stepped down in the middle of a switch complete it,
	// which is much quicker than a new attempt.
	takeoverDelay = 300 * time.Millisecond
	// deposedLimit is how long a former leader keeps trying.
	deposedLimit = 2 * time.Second

	pollInterval   = 50 * time.Millisecond
	retryDelay     = 200 * time.Millisecond
	prepareTimeout = 15 * time.Second
)

var errSuperseded = errors.New("the move has ended")

// Driver executes the moves whose source group this node leads.
type Driver struct {
	Cluster Cluster
	Log     *slog.Logger
	// Changed receives a value when the plan in the registry has changed.
	Changed <-chan struct{}
	// Activity, if set, grows while this node serves clients. Copying then slows down.
	Activity func() uint64
	// Transactions, if set, lets a move wait for those that hold keys in its source.
	Transactions *crossgroup.Coordinator
}

// Run drives moves until ctx ends.
func (d Driver) Run(ctx context.Context) {
	for ctx.Err() == nil {
		var again <-chan time.Time
		switch p, err := localPlan(d.Cluster); {
		case err != nil:
			d.Log.Error("cannot read the reshard plan", "error", err)
		case p.Running() && d.Cluster.Leads(p.Move.From):
			d.attempt(ctx, p)
			again = time.After(retryDelay)
		case p.Running():
			again = time.After(pollInterval)
		}
		select {
		case <-ctx.Done():
		case <-d.Changed:
		case <-again:
		}
	}
}

// attempt tries once to finish the plan's move, and records in the plan why it could not.
func (d Driver) attempt(ctx context.Context, p Plan) {
	var watchers sync.WaitGroup
	defer watchers.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	watchers.Go(func() { d.awaitObsolete(ctx, p); stop() })
	watchers.Go(func() { d.abortOnCancel(ctx, p.MoveID) })
	err := d.execute(ctx, p)
	if err == nil || ctx.Err() != nil || errors.Is(err, errSuperseded) || !d.Cluster.Leads(p.Move.From) || err.Error() == p.Error {
		return
	}
	d.Log.Warn("slot move failed and will be retried", "from", p.Move.From, "to", p.Move.To, "error", err)
	_, _ = d.updateMove(ctx, p.MoveID, func(p *Plan, _ ring.Ring) { p.Error = err.Error() }) // only informative
}

// awaitObsolete returns when the move has ended or this node has stopped leading its source.
func (d Driver) awaitObsolete(ctx context.Context, p Plan) {
	for led := time.Now(); wait.Sleep(ctx, pollInterval); {
		if d.Cluster.Leads(p.Move.From) {
			led = time.Now()
		}
		if _, ok := d.current(p.MoveID); !ok || time.Since(led) > deposedLimit {
			return
		}
	}
}

// abortOnCancel makes the transfer of a cancelled move fail, unless it is too late for that.
func (d Driver) abortOnCancel(ctx context.Context, id uint64) {
	for wait.Sleep(ctx, pollInterval) {
		if p, ok := d.current(id); ok && p.Cancelled && d.Cluster.Sync(ctx) == nil {
			if err := d.move(p).Abort(ctx); err == nil || errors.Is(err, movestate.ErrReleased) {
				return
			}
		}
	}
}

func (d Driver) execute(ctx context.Context, p Plan) (err error) {
	if p.Move.Started {
		wait.Sleep(ctx, takeoverDelay)
		err = d.Cluster.Sync(ctx)
	} else {
		p, err = d.start(ctx, p)
	}
	if err != nil {
		return err
	}
	m, began := d.move(p), time.Now()
	if m.Pace = pacer(ctx, d.Activity); d.Transactions != nil {
		m.AwaitHolds = func() (func(), error) {
			ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
			defer cancel()
			barrier, err := d.Transactions.Await(ctx, time.Now(), 1<<m.From, commands.AllKeys)
			return barrier.Leave, err
		}
	}
	switch err = m.Transfer(ctx); {
	case errors.Is(err, movestate.ErrAborted):
		err = m.Abort(ctx) // the destination may not have heard of it yet
	case err == nil:
		if err = d.publish(ctx, p); err == nil {
			d.Log.Info("slots moved", "from", p.Move.From, "to", p.Move.To, "slots", p.Move.Slots.Len(), "keys", p.Move.Keys,
				"duration", time.Since(began).Round(time.Millisecond))
			err = m.Purge(ctx)
		}
	}
	if err != nil {
		return err
	}
	if p, err = d.updateMove(ctx, p.MoveID, advance); err == nil && !p.Running() {
		d.Log.Info("reshard ended", "groups", p.Groups, "moved_slots", p.MovedSlots, "cancelled", p.Cancelled)
	}
	return err
}

// start readies both groups and fixes the slots of the move.
func (d Driver) start(ctx context.Context, p Plan) (Plan, error) {
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	m := *p.Move
	if m.From > p.Groups && d.Cluster.Overfills(m.From, m.To) { // growing goes on, since it is how a full cluster gets room
		return p, fmt.Errorf("a node of group %d has reached maxmemory or disk-reserve; make space or cancel the reshard", m.To)
	}
	if err := d.Cluster.Prepare(ctx, p.Groups, m.To); err != nil {
		return p, err
	}
	current, err := localRing(d.Cluster)
	if err != nil {
		return p, err
	}
	// Init affects only a group that was never part of a move, for which any map is right.
	for _, group := range []int{m.To, m.From} {
		if err := move.Init(ctx, d.Cluster.Log(group), current.SlotsOf(group)); err != nil {
			return p, fmt.Errorf("group %d: %w", group, err)
		}
	}
	for ; ; m.Slots = firstHalf(m.Slots) {
		if m.Keys, err = move.CountKeys(ctx, d.Cluster.Log(m.From), m.Slots); err != nil {
			return p, fmt.Errorf("group %d: %w", m.From, err)
		}
		if m.Keys <= maxMoveKeys || m.Slots.Len() == 1 {
			break
		}
	}
	m.Started = true
	return d.updateMove(ctx, p.MoveID, func(p *Plan, _ ring.Ring) {
		if !p.Move.Started {
			p.Move, p.Error = &m, ""
		}
	})
}

func firstHalf(s ring.SlotSet) (half ring.SlotSet) {
	for slot, left := uint16(0), s.Len()/2; left > 0; slot++ {
		if s.Has(slot) {
			half.Add(slot)
			left--
		}
	}
	return half
}

// publish points the slot map at the destination.
func (d Driver) publish(ctx context.Context, p Plan) error {
	for {
		// A map that was read while the move still ran contains no later move.
		old, _ := d.Cluster.Meta(shards.MapName)
		if _, ok := d.current(p.MoveID); !ok {
			return errSuperseded
		}
		epoch, current, err := shards.DecodeMap(old, d.Cluster.InitialGroups())
		if err != nil || p.Move.Slots.Minus(current.SlotsOf(p.Move.To)).Len() == 0 {
			return err
		}
		value := shards.EncodeMap(epoch+1, current.Assign(p.Move.Slots, p.Move.To))
		// The slots have moved for good. If group 0 is down, the other nodes get the map from this one.
		if err := d.Cluster.SetMap(value); err != nil {
			return err
		}
		if swapped, err := d.Cluster.SwapMeta(ctx, shards.MapName, old, value); swapped || err != nil {
			return err
		}
	}
}

// current returns the local plan, and whether it is still at that move.
func (d Driver) current(id uint64) (Plan, bool) {
	p, err := localPlan(d.Cluster)
	return p, err == nil && p.Running() && p.MoveID == id
}

func (d Driver) updateMove(ctx context.Context, id uint64, change func(*Plan, ring.Ring)) (Plan, error) {
	return update(ctx, d.Cluster, func(p *Plan, current ring.Ring) error {
		if !p.Running() || p.MoveID != id {
			return errSuperseded
		}
		change(p, current)
		return nil
	})
}

func (d Driver) move(p Plan) *move.Move {
	m := p.Move
	return &move.Move{
		ID: p.MoveID, Slots: m.Slots, From: shards.Index(m.From), To: shards.Index(m.To), Source: d.Cluster.Log(m.From), Dest: d.Cluster.Log(m.To),
	}
}
