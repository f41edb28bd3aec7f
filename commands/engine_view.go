package commands

import (
	"errors"
	"fmt"

	"coordd/commands/internal/core"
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
		replies[i] = e.View(now, core.Seed(seed, uint64(i)), db, spec, args)
	}
	return replies, nil
}

// FeatureVersion returns the feature version of the applied state.
func (e *Engine) FeatureVersion() int { return e.featureVersion() }
