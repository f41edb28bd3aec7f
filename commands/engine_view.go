package commands

import (
	"errors"
	"fmt"
	"runtime"

	"coordd/commands/internal/core"
	"coordd/commands/internal/errs"
	"coordd/resp"
	"coordd/store"
)

// NoTouchViewName, as the first argument of a command for ViewEncoded, runs the rest
// without updating key usage.
const NoTouchViewName = "coordd.notouch-view"

// KeyVersion reads the version of a key for WATCH. It runs only in views, and is in no table.
var KeyVersion = &Spec{
	Name: "coordd.version", Arity: 2, Flags: Read | Internal, Keys: core.OneKey,
	Data: func(tx *store.Tx, args []string) resp.Reply { return resp.Int(int64(tx.WatchVersion(args[1]))) },
}

// MaxBudget is the memory budget, in bytes, of a request on a node without memory limits.
const MaxBudget = 1 << 30

// viewLimits bounds the memory of an Engine's views.
type viewLimits struct {
	budget func() int // see LimitViews; may be nil
	// Semaphores for slow reads, with and without a memory limit.
	limited, unlimited chan struct{}
}

func newViewLimits() viewLimits {
	return viewLimits{limited: make(chan struct{}, 2), unlimited: make(chan struct{}, max(2, runtime.GOMAXPROCS(0)))}
}

// LimitViews gives each view the memory budget that budget returns, in bytes. It must be
// called before the first view.
func (e *Engine) LimitViews(budget func() int) { e.views.budget = budget }

func (e *Engine) beginView(now int64, seed uint64, db int) *store.Tx {
	tx := e.store.View(now).On(db)
	tx.Seed(seed)
	if e.views.budget != nil {
		tx.Cost().Budget = e.views.budget()
	}
	return tx
}

// ViewInTurn is View for a client's read. Only a few slow ones run at once: each may build a
// large reply, and apply has to wait for all that have begun.
func (e *Engine) ViewInTurn(now int64, seed uint64, db int, spec *Spec, args []string) resp.Reply {
	if spec.Flags&Fast == 0 {
		turns := e.views.unlimited
		if e.views.budget != nil && e.views.budget() < MaxBudget {
			turns = e.views.limited
		}
		turns <- struct{}{}
		defer func() { <-turns }()
	}
	return e.View(now, seed, db, spec, args)
}

// ViewEncoded is View for commands from another node (EncodeCommand), internal ones
// included. The replies may alias cmds.
func (e *Engine) ViewEncoded(now int64, seed uint64, cmds [][]byte) ([]resp.Reply, error) {
	replies := make([]resp.Reply, len(cmds))
	for i, cmd := range cmds {
		db, args, err := DecodeCommand(cmd)
		if err != nil {
			return nil, fmt.Errorf("commands: view: %w", err)
		}
		noTouch := len(args) > 1 && args[0] == NoTouchViewName
		if noTouch {
			args = args[1:]
		}
		spec := KeyVersion
		if len(args) != spec.Arity || args[0] != spec.Name {
			spec, replies[i] = e.table.resolve(args, store.LatestFeatureVersion)
		}
		switch {
		case spec == nil:
			continue
		case spec.Flags&Write != 0 || spec.Data == nil:
			return nil, errors.New("commands: view: " + spec.Name + " is not a read")
		case noTouch:
			spec = WithoutTouch(spec)
		}
		replies[i] = e.ViewInTurn(now, core.Seed(seed, uint64(i)), db, spec, args)
		if e.views.budget != nil && replies[i].Size() > core.AllocatableBudgets*e.views.budget() { // it is sent in one piece
			replies[i] = errs.OverBudget
		}
	}
	return replies, nil
}

// FeatureVersion returns the feature version of the applied state.
func (e *Engine) FeatureVersion() int { return e.featureVersion() }
