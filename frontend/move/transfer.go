package move

import (
	"cmp"
	"context"
	"errors"
	"math"

	movestate "coordd/commands/state/move"
	"coordd/ring"
	"coordd/store"
)

const (
	maxPayload  = 1 << 20 // bytes per command
	maxProposal = 4 << 20 // bytes at which a batch is proposed
	// The slots are released once a round of changes fits in lastChunks, or after maxRounds.
	lastChunks = 4
	maxRounds  = 12
)

var errNoReplica = errors.New("this node has no current replica of the source")

// Transfer starts or resumes a move, and returns nil once the destination serves the slots. It
// needs a local replica of the source. After an error other than ErrAborted it must be called
// again, on any such node, since the slots may be unavailable until then. Each call copies anew.
func (m *Move) Transfer(ctx context.Context) error {
	dest, err := StateOf(ctx, m.Dest)
	switch {
	case err != nil:
		return err
	case dest.In.ID == m.ID && dest.In.Phase == movestate.Done:
		return nil
	case m.Source.Engine() == nil:
		return errNoReplica
	}
	a := attempt{Move: m, at: movestate.Position{ID: m.ID, Attempt: 1}, exporter: store.NewSlotExporter(m.Slots), batchSize: 1}
	if dest.In.ID == m.ID {
		a.at.Attempt += dest.In.Attempt
	}
	if err = a.run(ctx); errors.Is(err, movestate.ErrAborted) {
		return cmp.Or(m.Abort(ctx), err) // it may have reached only the source
	}
	return err
}

// attempt is one call of Transfer.
type attempt struct {
	*Move
	at       movestate.Position // of the next command for the destination
	exporter *store.SlotExporter

	batch      [][]byte
	batchBytes int
	batchSize  int // commands per proposal
	firstCopy  bool
}

func (a *attempt) run(ctx context.Context) error {
	r := movestate.Request{Position: a.at, Slots: a.Slots, From: a.From, To: a.To}
	if err := propose(ctx, a.Dest, r.Encode(movestate.StepBeginIn, "")); err != nil {
		return err
	}
	if err := propose(ctx, a.Source, r.Encode(movestate.StepBeginOut, "")); err != nil {
		return err
	}
	if err := a.catchUp(ctx); err != nil {
		return err
	}
	if err := a.release(ctx, r.Encode(movestate.StepRelease, "")); err != nil {
		return err
	}
	return a.finish(ctx)
}

// release waits for transactions across groups if there are any, so that holds never move.
func (a *attempt) release(ctx context.Context, step []byte) error {
	if err := propose(ctx, a.Source, step); !errors.Is(err, movestate.ErrHeld) || a.AwaitHolds == nil {
		return err
	}
	leave, err := a.AwaitHolds()
	if err != nil {
		return err
	}
	defer leave()
	return propose(ctx, a.Source, step)
}

// catchUp copies in rounds until few changes are left. Batches stay small, for the sake of the
// destination's clients, unless the source's clients write faster than that.
func (a *attempt) catchUp(ctx context.Context) error {
	previous := uint64(math.MaxUint64)
	for round := range maxRounds {
		f, out, err := a.freeze(ctx, false)
		if err != nil || out.Phase == movestate.Released {
			return err
		}
		before := a.at.Seq
		a.firstCopy = round == 0
		if err := a.export(ctx, f); err != nil {
			return err
		}
		a.firstCopy = false
		chunks := a.at.Seq - before
		if err := a.flush(ctx); err != nil || chunks <= lastChunks {
			return err
		}
		if chunks > previous/2 {
			a.batchSize *= 2
		}
		previous = chunks
	}
	return nil
}

// finish sends the rest while clients wait.
func (a *attempt) finish(ctx context.Context) error {
	a.batchSize = math.MaxInt
	f, out, err := a.freeze(ctx, true)
	if err != nil {
		return err
	}
	engine := a.Source.Engine()
	if engine == nil {
		return errNoReplica
	}
	hidden := movestate.ExportHidden(f.View(ring.SlotOf), engine.SlotStates(), &a.Slots)
	if err := a.export(ctx, f); err != nil {
		return err
	}
	if err := a.send(ctx, movestate.StepActivate, movestate.Request{From: a.From, To: a.To, Release: out.Release}, hidden); err != nil {
		return err
	}
	return a.flush(ctx)
}

// freeze returns a view of the source that includes this attempt's begin or release.
func (a *attempt) freeze(ctx context.Context, released bool) (*store.Frozen, *movestate.Record, error) {
	for current := false; ; current = true {
		engine := a.Source.Engine()
		if engine == nil {
			return nil, nil, errNoReplica
		}
		f := engine.Freeze()
		out := movestate.Outgoing(f.View(ring.SlotOf))
		switch {
		case out.ID == a.ID && out.Phase == movestate.Aborted:
			return nil, nil, movestate.ErrAborted
		case out.ID == a.ID && out.Attempt == a.at.Attempt && (out.Phase == movestate.Released || out.Phase == movestate.Copying && !released):
			return f, &out, nil
		case current:
			return nil, nil, movestate.ErrStale
		}
		if _, err := a.Source.ReadIndex(ctx); err != nil {
			return nil, nil, err
		}
	}
}

func (a *attempt) export(ctx context.Context, f *store.Frozen) error {
	defer f.Release()
	return a.exporter.Export(f, func(chunk []byte) error { return a.send(ctx, movestate.StepLoad, movestate.Request{}, chunk) })
}

// send queues a command for the destination, in parts if its payload is large.
func (a *attempt) send(ctx context.Context, step string, r movestate.Request, payload []byte) error {
	for len(payload) > 0 {
		name, n := step, len(payload)
		if n > maxPayload {
			name, n = movestate.StepPart, maxPayload
		}
		r.Position = a.at
		a.at.Seq++
		a.batch, a.batchBytes = append(a.batch, r.Encode(name, string(payload[:n]))), a.batchBytes+n
		payload = payload[n:]
		if len(a.batch) >= a.batchSize || a.batchBytes >= maxProposal {
			if err := a.flush(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

func (a *attempt) flush(ctx context.Context) error {
	if len(a.batch) == 0 {
		return nil
	}
	if err := propose(ctx, a.Dest, a.batch...); err != nil {
		return err
	}
	a.batch, a.batchBytes = nil, 0
	if a.firstCopy && a.Pace != nil {
		a.Pace()
	}
	return nil
}
