package main

import (
	"context"
	"fmt"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/move"
	"coordd/resp"
	"coordd/ring"
)

// describeEffect returns an effect that travels between nodes as it is sent, so that its Go type may change.
func describeEffect(effect any) any {
	sent, ok := effect.(interface {
		EffectName() string
		AppendBinary([]byte) ([]byte, error)
	})
	if !ok {
		return effect
	}
	b, err := sent.AppendBinary([]byte(sent.EffectName() + ":"))
	check(err)
	return string(b)
}

// runStep runs "@restrict" or "@move key" on two groups, or "@view command" on one. It reports whether args are one of these.
func runStep(replicas []*replica, args []string) bool {
	ctx := context.Background()
	switch args[0] {
	case "@restrict":
		for group, r := range replicas {
			fmt.Fprint(r.out, move.Init(ctx, r, ring.New(len(replicas)).SlotsOf(group+1)))
		}
	case "@move":
		fmt.Fprint(replicas[0].out, moveSlot(ctx, replicas, ring.SlotOf(args[1])))
	case "@view":
		replies, err := replicas[0].View(ctx, [][]byte{core.EncodeCommand(nil, 0, args[1:])})
		check(err)
		fmt.Fprintf(replicas[0].out, "%q", replies[0].Append(nil, resp.RESP3))
	default:
		return false
	}
	return true
}

// moveSlot moves a slot to the group that does not serve it.
func moveSlot(ctx context.Context, replicas []*replica, slot uint16) error {
	state, err := move.StateOf(ctx, replicas[0])
	if err != nil {
		return err
	}
	m := move.Move{ID: replicas[0].index, From: 1, To: 0}
	if state.Served.Has(slot) {
		m.From, m.To = 0, 1
	}
	m.Source, m.Dest = replicas[m.From], replicas[m.To]
	m.Slots.Add(slot)
	if err := m.Transfer(ctx); err != nil {
		return fmt.Errorf("%w; abort: %v", err, m.Abort(ctx))
	}
	return m.Purge(ctx)
}

// Propose implements move.Log. It prints the commands too, since nodes of other releases apply them. Those
// that load keys are left out, because they carry the local record of key use.
func (r *replica) Propose(_ context.Context, cmds [][]byte) ([][]byte, error) {
	for _, cmd := range cmds {
		if _, args, _ := core.DecodeCommand(cmd); args[1] != "load" {
			fmt.Fprintf(r.out, "command %s, ", abridge(string(cmd)))
		}
	}
	return r.apply(cmds), nil
}

// View implements move.Log.
func (r *replica) View(_ context.Context, cmds [][]byte) ([]resp.Reply, error) {
	return r.engine.ViewEncoded(r.now, 0, cmds)
}

// ReadIndex implements move.Log.
func (r *replica) ReadIndex(context.Context) (int64, error) { return r.now, nil }

// Engine implements move.Log.
func (r *replica) Engine() *commands.Engine { return r.engine }
