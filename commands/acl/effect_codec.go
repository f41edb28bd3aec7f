package acl

import (
	"fmt"

	"coordd/commands"
)

// EffectDecoders returns the decoders of the effects that reach nodes without a replica.
func EffectDecoders() map[string]func([]byte) (any, error) {
	return map[string]func([]byte) (any, error){refused{}.EffectName(): decodeRefused}
}

// EffectName names the effect between nodes.
func (refused) EffectName() string { return "acl.refused" }

// AppendBinary implements encoding.BinaryAppender.
func (r refused) AppendBinary(b []byte) ([]byte, error) {
	return commands.EncodeCommand(b, 0, []string{r.origin, r.client, r.reason, r.object, r.user}), nil
}

func decodeRefused(b []byte) (any, error) {
	_, f, err := commands.DecodeCommand(b)
	if err != nil {
		return nil, err
	}
	if len(f) != 5 {
		return nil, fmt.Errorf("an ACL denial has %d fields", len(f))
	}
	return refused{f[0], f[1], refusal{f[2], inScript, f[3], f[4]}}, nil
}
