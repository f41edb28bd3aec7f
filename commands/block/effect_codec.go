package block

import (
	"fmt"
	"slices"

	"coordd/commands"
	"coordd/internal/once"
)

// These effects travel to nodes without a replica, encoded like log commands.

// EffectName identifies the decoder.
func (ready) EffectName() string { return "block.ready" }

// EffectName identifies the decoder.
func (served) EffectName() string { return "block.served" }

// EffectName identifies the decoder.
func (absent) EffectName() string { return "block.absent" }

// EffectNode returns the node that needs the effect, or "" for all.
func (r ready) EffectNode() string {
	if len(r.ids) == 1 {
		return r.ids[0].origin
	}
	return ""
}

// EffectNode returns the node that needs the effect.
func (s served) EffectNode() string { return s.id.origin }

// EffectNode returns the node that needs the effect.
func (a absent) EffectNode() string { return a.origin }

// AppendBinary implements encoding.BinaryAppender.
func (r ready) AppendBinary(b []byte) ([]byte, error) {
	var fields []string
	for _, id := range r.ids {
		fields = append(fields, id.fields()...)
	}
	return commands.EncodeCommand(b, 0, fields), nil
}

// AppendBinary implements encoding.BinaryAppender.
func (s served) AppendBinary(b []byte) ([]byte, error) {
	return commands.EncodeCommand(b, 0, append(s.id.fields(), s.wire)), nil
}

// AppendBinary implements encoding.BinaryAppender.
func (a absent) AppendBinary(b []byte) ([]byte, error) { return append(b, a.origin...), nil }

// EffectDecoders returns the decoders of this package's effects, by name.
func EffectDecoders() map[string]func([]byte) (any, error) {
	return map[string]func([]byte) (any, error){
		ready{}.EffectName():  decodeReady,
		served{}.EffectName(): decodeServed,
		absent{}.EffectName(): func(b []byte) (any, error) { return absent{string(b)}, nil },

		once.Replied{}.EffectName(): func(b []byte) (any, error) { return once.Replied{ID: string(b)}, nil },
	}
}

func decodeReady(b []byte) (any, error) {
	_, fields, err := commands.DecodeCommand(b)
	if err != nil || len(fields)%idFields != 0 {
		return nil, fmt.Errorf("block: malformed ready effect of %d bytes", len(b))
	}
	var r ready
	for id := range slices.Chunk(fields, idFields) {
		r.ids = append(r.ids, parseID(id))
	}
	return r, nil
}

func decodeServed(b []byte) (any, error) {
	_, fields, err := commands.DecodeCommand(b)
	if err != nil || len(fields) != idFields+1 {
		return nil, fmt.Errorf("block: malformed served effect of %d bytes", len(b))
	}
	return served{parseID(fields), fields[idFields]}, nil
}
