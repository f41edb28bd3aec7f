package lease

import (
	"bytes"

	"coordd/commands/core"
)

// Ended is an effect: leases have ended at home.
type Ended struct {
	ids []byte // encoded like a command
}

// IDs returns the leases. From feature version 7 they are marked if they were revoked; see AreRevoked.
func (e Ended) IDs() []string {
	_, ids, _ := core.DecodeCommand(e.ids) // checked when the effect was decoded
	return ids
}

// EffectName identifies the decoder.
func (Ended) EffectName() string { return "lease.ended" }

// AppendBinary implements encoding.BinaryAppender.
func (e Ended) AppendBinary(b []byte) ([]byte, error) { return append(b, e.ids...), nil }

// EffectDecoders returns the decoders of this package's effects, by name.
func EffectDecoders() map[string]func([]byte) (any, error) {
	return map[string]func([]byte) (any, error){
		Ended{}.EffectName(): func(b []byte) (any, error) {
			_, _, err := core.DecodeCommand(b)
			return Ended{bytes.Clone(b)}, err
		},
	}
}
