package script

import (
	"encoding/binary"
	"slices"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/logcmd"
	"coordd/internal/varint"
	"coordd/resp"
	"coordd/store"
)

// relayedCall is a command that a script has run; see logcmd.RelayPrefix.
type relayedCall struct {
	origin  string
	failed  bool
	command []byte // by core.EncodeCommand
}

// runRelayed runs a commands.FromName command and addresses its calls to origin.
func (h *host) runRelayed(tx *store.Tx, origin string, args []string) resp.Reply {
	args, first := slices.Clone(args), len(tx.Emitted())
	args[1] = logcmd.RelayPrefix
	reply := h.Table().RunFrom(tx, args)
	for emitted, i := tx.Emitted(), first; i < len(emitted); i++ {
		if call, ok := emitted[i].(relayedCall); ok {
			call.origin = strings.Clone(origin)
			emitted[i] = call
		}
	}
	return reply
}

// relay emits a call if the script runs under runRelayed.
func (r *run) relay(args []string, failed bool) {
	if commands.SentBy(r.tx, logcmd.RelayPrefix) {
		r.tx.Emit(relayedCall{failed: failed, command: core.EncodeCommand(nil, r.tx.DB(), args)})
	}
}

// ReportRelayed tells o of the calls that its scripts made on other nodes.
func ReportRelayed(o Observer, table *commands.Table, e *commands.Effects) {
	for _, effect := range e.Emitted {
		call, ok := effect.(relayedCall)
		if !ok || call.origin != o.Origin() {
			continue
		}
		if db, args, err := core.DecodeCommand(call.command); err == nil {
			if spec, _ := table.Resolve(args); spec != nil {
				o.ScriptCalled(db, spec, args, call.failed)
			}
		}
	}
}

// EffectDecoders returns the decoders of this package's effects, by name.
func EffectDecoders() map[string]func([]byte) (any, error) {
	return map[string]func([]byte) (any, error){
		relayedCall{}.EffectName():          decodeRelayed,
		commands.ScriptReads{}.EffectName(): commands.DecodeScriptReads,
	}
}

func (relayedCall) EffectName() string { return "script.call" }

func (c relayedCall) AppendBinary(b []byte) ([]byte, error) {
	head := uint64(len(c.origin)) << 1
	if c.failed {
		head |= 1
	}
	return append(append(binary.AppendUvarint(b, head), c.origin...), c.command...), nil
}

func decodeRelayed(b []byte) (any, error) {
	r := varint.Reader{Rest: b}
	head := r.Uint()
	origin := r.Next(head >> 1)
	return relayedCall{origin: string(origin), failed: head&1 != 0, command: r.Rest}, r.Err
}
