// Package once has what the features that take part in a blocking ONCE request share.
package once

// Replied is an effect: a transaction across groups has recorded the reply to a blocking ONCE request.
// It is emitted from feature version 5.
type Replied struct{ ID string }

// EffectName names the effect for nodes without a replica.
func (Replied) EffectName() string { return "once.replied" }

// AppendBinary implements encoding.BinaryAppender.
func (r Replied) AppendBinary(b []byte) ([]byte, error) { return append(b, r.ID...), nil }
