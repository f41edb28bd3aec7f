package block

import (
	"slices"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// An XREAD starts at a position in each stream. "$" means the last ID at the time of the first attempt, so
// that attempt replaces it, from the state that it reads anyway. No later step sees a "$".

// Resolve returns an XREAD in which each "$" is replaced by the last ID of its stream.
func Resolve(spec *core.Spec, args []string, lastID func(key string) (string, error)) (resolved []string, err error) {
	keys := slices.Collect(spec.Keys.In(args))
	resolved = slices.Clone(args)
	for _, at := range keys {
		if id := at + len(keys); id < len(args) && args[id] == "$" {
			if resolved[id], err = lastID(args[at]); err != nil {
				return nil, err
			}
		}
	}
	return resolved, nil
}

// ResolveIn is Resolve for the streams of one group.
func ResolveIn(tx *store.Tx, spec *core.Spec, args []string) []string {
	resolved, _ := Resolve(spec, args, func(key string) (string, error) {
		s, _ := tx.Stream(key) // XREAD reports a wrong type
		last := s.Last()
		return decimal(last.Millis) + "-" + decimal(last.Seq), nil
	})
	return resolved
}

// Position resolves an XREAD in the log, and emits Positioned. ParsePosition reads the reply.
func (n Node) Position(client uint64, command []string) []string {
	return append(n.encode(logcmd.Position, client), command...)
}

// ParsePosition returns the resolved command in a successful reply to Position.
func ParsePosition(reply resp.Reply) []string { return parseRecord(reply.Str) }

// Flush emits Flushed.
func (n Node) Flush(client uint64) []string { return n.Position(client, nil) }

// Positioned is the effect that starts a reader at its place in the log. Only a node with a replica needs it.
type Positioned struct {
	ID      ID
	Command []string
}

// Flushed is the effect that starts those of a node's readers that have lower numbers.
type Flushed ID

// position also replies with the resolved command, since a snapshot may skip the effect.
func (h *Handlers) position(tx *store.Tx, args []string) resp.Reply {
	id, command := decodeClient(args)
	if len(command) == 0 {
		tx.Emit(Flushed(id))
		return resp.OK
	}
	spec := h.table().Lookup(command[0])
	if !commands.Serves(tx, spec, command) {
		return commands.WrongGroup()
	}
	resolved := encodeRecord(ResolveIn(tx, spec, command))
	tx.Emit(Positioned{id, parseRecord(resolved)}) // a copy, since command aliases the entry
	return resp.Bulk(resolved)
}
