package core

// OnceReplied is an effect: a transaction across groups has recorded the reply to a blocking ONCE request.
// It is emitted from feature version 5.
type OnceReplied struct{ ID string }

// EffectName names the effect for nodes without a replica.
func (OnceReplied) EffectName() string { return "once.replied" }

// AppendBinary implements encoding.BinaryAppender.
func (r OnceReplied) AppendBinary(b []byte) ([]byte, error) { return append(b, r.ID...), nil }
