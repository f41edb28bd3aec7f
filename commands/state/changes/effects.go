package changes

import (
	"bytes"

	"coordd/commands/core"
)

// Changed is an effect: watches have new records.
type Changed struct {
	names []byte // encoded like a command
}

// Watches returns their names.
func (c Changed) Watches() []string {
	_, names, _ := core.DecodeCommand(c.names) // checked when the effect was decoded
	return names
}

// Equal reports whether two effects name the same watches.
func (c Changed) Equal(other Changed) bool { return bytes.Equal(c.names, other.names) }

// EffectName identifies the decoder.
func (Changed) EffectName() string { return "changes.changed" }

// AppendBinary implements encoding.BinaryAppender.
func (c Changed) AppendBinary(b []byte) ([]byte, error) { return append(b, c.names...), nil }

// EffectDecoders returns the decoders of this package's effects, by name.
func EffectDecoders() map[string]func([]byte) (any, error) {
	return map[string]func([]byte) (any, error){
		Changed{}.EffectName(): func(b []byte) (any, error) {
			_, _, err := core.DecodeCommand(b)
			return Changed{bytes.Clone(b)}, err
		},
	}
}
