package lease

import (
	"bytes"

	"coordd/commands"
)

// ended is an effect: leases have ended at home.
type ended struct {
	ids []byte // encoded like a command
}

// EffectName identifies the decoder.
func (ended) EffectName() string { return "lease.ended" }

// AppendBinary implements encoding.BinaryAppender.
func (e ended) AppendBinary(b []byte) ([]byte, error) { return append(b, e.ids...), nil }

// EffectDecoders returns the decoders of this package's effects, by name.
func EffectDecoders() map[string]func([]byte) (any, error) {
	return map[string]func([]byte) (any, error){
		ended{}.EffectName(): func(b []byte) (any, error) {
			_, _, err := commands.DecodeCommand(b)
			return ended{bytes.Clone(b)}, err
		},
	}
}
