// Package once has what the features that take part in a blocking ONCE request share.
package once

import "strings"

// Replied is an effect: a transaction across groups has recorded the reply to a blocking ONCE request.
// It is emitted from feature version 5.
type Replied struct{ ID string }

// EffectName names the effect for nodes without a replica.
func (Replied) EffectName() string { return "once.replied" }

// AppendBinary implements encoding.BinaryAppender.
func (r Replied) AppendBinary(b []byte) ([]byte, error) { return append(b, r.ID...), nil }

// IsAcknowledgement recognizes "ONCE session n n PERSIST session", as commands.CutOnce returns it. With that a client
// drops its records in all groups. It acknowledges itself, so it never runs and needs no permission.
// Release 0.3.0 gives it the same meaning in one group.
func IsAcknowledgement(head, args []string) bool {
	return head != nil && head[1] == head[2] && len(args) == 2 && args[1] == head[0] && strings.EqualFold(args[0], "persist")
}
