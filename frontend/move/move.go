package move

import (
	"context"
	"errors"
	"fmt"

	"coordd/commands"
	"coordd/commands/core"
	movestate "coordd/commands/state/move"
	"coordd/internal/logcmd"
	"coordd/internal/slots"
	"coordd/resp"
)

// Log is the part of shard.Group that a move needs.
type Log interface {
	Propose(ctx context.Context, cmds [][]byte) (replies [][]byte, err error)
	View(ctx context.Context, cmds [][]byte) ([]resp.Reply, error)
	ReadIndex(ctx context.Context) (nowMillis int64, err error)
	Engine() *commands.Engine
}

// Move is the move of some slots between two groups, on which Init must have been called. A
// group is the source of one move at a time, and the destination of one.
type Move struct {
	// ID is larger than 0, and than that of any earlier move of either group.
	ID           uint64
	Slots        slots.Set
	From, To     int // group indexes, for commands.SlotsChanged
	Source, Dest Log
	// Pace, if set, is called after each chunk of the first copy, and may wait.
	Pace func()
	// AwaitHolds, if set, returns when no transaction holds keys in the source, and keeps them out until leave.
	AwaitHolds func() (leave func(), err error)
}

// Init makes a group refuse all slots but set, unless it is restricted already.
func Init(ctx context.Context, g Log, set slots.Set) error {
	return propose(ctx, g, (&movestate.Request{Slots: set}).Encode(movestate.StepInit, ""))
}

// StateOf reads a group's state linearizably.
func StateOf(ctx context.Context, g Log) (s movestate.State, err error) {
	reply, err := view(ctx, g, logcmd.MoveState)
	if err != nil {
		return s, err
	}
	return movestate.ParseState(reply)
}

// CountKeys counts the keys that a group serves in some slots, in all databases.
func CountKeys(ctx context.Context, g Log, set slots.Set) (int, error) {
	reply, err := view(ctx, g, commands.InSlots(set, true, []string{logcmd.MoveCount})...)
	if err != nil {
		return 0, err
	}
	_, count, _ := commands.Covered(reply)
	return int(count.Int), movestate.ErrorOf(count)
}

// Abort ends a move and drops what was copied, or returns ErrReleased. It may run beside
// Transfer, on any node.
func (m *Move) Abort(ctx context.Context) error {
	r := movestate.Request{Position: movestate.Position{ID: m.ID}, Slots: m.Slots}
	if err := propose(ctx, m.Source, r.Encode(movestate.StepAbortOut, "")); err != nil {
		return err
	}
	if err := propose(ctx, m.Dest, r.Encode(movestate.StepAbortIn, "")); !errors.Is(err, movestate.ErrStale) {
		return err
	}
	return nil
}

// Purge deletes the source's copy after Transfer has succeeded. It may run on any node.
func (m *Move) Purge(ctx context.Context) error {
	dest, err := StateOf(ctx, m.Dest)
	if err != nil {
		return err
	}
	if dest.In.ID < m.ID || dest.In.ID == m.ID && dest.In.Phase != movestate.Done {
		return movestate.ErrOrder
	}
	r := movestate.Request{Position: movestate.Position{ID: m.ID}}
	for {
		if err := propose(ctx, m.Source, r.Encode(movestate.StepPurge, "")); !errors.Is(err, movestate.ErrMore) {
			return err
		}
	}
}

func view(ctx context.Context, g Log, args ...string) (resp.Reply, error) {
	replies, err := g.View(ctx, [][]byte{core.EncodeCommand(nil, 0, args)})
	if err != nil {
		return resp.Reply{}, err
	}
	return replies[0], movestate.ErrorOf(replies[0])
}

// propose returns the first refusal.
func propose(ctx context.Context, g Log, cmds ...[]byte) error {
	replies, err := g.Propose(ctx, cmds)
	if err != nil {
		return err
	}
	for _, wire := range replies {
		reply, _, err := resp.Parse(wire)
		if err != nil {
			return fmt.Errorf("reply to a step of a move: %w", err)
		}
		if reply.IsError() {
			return movestate.ErrorOf(reply)
		}
	}
	return nil
}
