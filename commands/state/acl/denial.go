package acl

import (
	"fmt"

	"coordd/commands/core"
)

// Denial is the effect of a call that a script's user may not make.
type Denial struct {
	Origin string // the start of the node that sent the script
	Client string // the ID of the connection there
	Reason string // see LogReason
	Object string // the command, key or channel
	User   string
}

// LogReason returns the name of a reason in ACL LOG, or "" for SORT's patterns, which are not logged.
func LogReason(reason core.DenialReason) string {
	switch reason {
	case core.DeniedCommand:
		return "command"
	case core.DeniedKey:
		return "key"
	case core.DeniedChannel:
		return "channel"
	}
	return ""
}

// EffectDecoders returns the decoders of this package's effects, by name.
func EffectDecoders() map[string]func([]byte) (any, error) {
	return map[string]func([]byte) (any, error){Denial{}.EffectName(): decodeDenial}
}

// EffectName identifies the decoder.
func (Denial) EffectName() string { return "acl.refused" }

// AppendBinary implements encoding.BinaryAppender.
func (d Denial) AppendBinary(b []byte) ([]byte, error) {
	return core.EncodeCommand(b, 0, []string{d.Origin, d.Client, d.Reason, d.Object, d.User}), nil
}

func decodeDenial(b []byte) (any, error) {
	_, f, err := core.DecodeCommand(b)
	if err != nil {
		return nil, err
	}
	if len(f) != 5 {
		return nil, fmt.Errorf("an ACL denial has %d fields", len(f))
	}
	return Denial{Origin: f[0], Client: f[1], Reason: f[2], Object: f[3], User: f[4]}, nil
}
