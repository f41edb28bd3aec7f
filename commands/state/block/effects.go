package block

import (
	"fmt"
	"slices"

	"coordd/commands/core"
	"coordd/commands/state/once"
	"coordd/resp"
)

// These effects also travel to nodes without a replica, encoded like log commands.

// Ready asks the nodes of clients whether those are still connected; see Node.Claim.
type Ready struct{ IDs []ID }

// Served delivers the reply of a client.
type Served struct {
	ID   ID
	Wire string
}

// Reply returns the parsed reply.
func (s Served) Reply() resp.Reply { return parseReply(s.Wire) }

// Absent says that a node's clients were removed from their queues, because it was unreachable.
type Absent struct{ Origin string }

// EffectName identifies the decoder.
func (Ready) EffectName() string { return "block.ready" }

// EffectName identifies the decoder.
func (Served) EffectName() string { return "block.served" }

// EffectName identifies the decoder.
func (Absent) EffectName() string { return "block.absent" }

// EffectNode returns the node that needs the effect, or "" for all.
func (r Ready) EffectNode() string {
	if len(r.IDs) == 1 {
		return r.IDs[0].Origin
	}
	return ""
}

// EffectNode returns the node that needs the effect.
func (s Served) EffectNode() string { return s.ID.Origin }

// EffectNode returns the node that needs the effect.
func (a Absent) EffectNode() string { return a.Origin }

// AppendBinary implements encoding.BinaryAppender.
func (r Ready) AppendBinary(b []byte) ([]byte, error) {
	var fields []string
	for _, id := range r.IDs {
		fields = append(fields, id.fields()...)
	}
	return core.EncodeCommand(b, 0, fields), nil
}

// AppendBinary implements encoding.BinaryAppender.
func (s Served) AppendBinary(b []byte) ([]byte, error) {
	return core.EncodeCommand(b, 0, append(s.ID.fields(), s.Wire)), nil
}

// AppendBinary implements encoding.BinaryAppender.
func (a Absent) AppendBinary(b []byte) ([]byte, error) { return append(b, a.Origin...), nil }

// EffectDecoders returns the decoders of this package's effects, by name.
func EffectDecoders() map[string]func([]byte) (any, error) {
	return map[string]func([]byte) (any, error){
		Ready{}.EffectName():  decodeReady,
		Served{}.EffectName(): decodeServed,
		Absent{}.EffectName(): func(b []byte) (any, error) { return Absent{string(b)}, nil },

		once.Replied{}.EffectName(): func(b []byte) (any, error) { return once.Replied{ID: string(b)}, nil },
	}
}

func decodeReady(b []byte) (any, error) {
	_, fields, err := core.DecodeCommand(b)
	if err != nil || len(fields)%idFields != 0 {
		return nil, fmt.Errorf("waiters: malformed ready effect of %d bytes", len(b))
	}
	var r Ready
	for id := range slices.Chunk(fields, idFields) {
		r.IDs = append(r.IDs, parseID(id))
	}
	return r, nil
}

func decodeServed(b []byte) (any, error) {
	_, fields, err := core.DecodeCommand(b)
	if err != nil || len(fields) != idFields+1 {
		return nil, fmt.Errorf("waiters: malformed served effect of %d bytes", len(b))
	}
	return Served{parseID(fields), fields[idFields]}, nil
}
