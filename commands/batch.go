package commands

import (
	"coordd/commands/internal/core"
	"coordd/commands/trait"
)

// BatchHeader makes the encoded commands that follow it one log command, of which apply may
// run only the first few.
type BatchHeader = core.BatchHeader

// MaxBatchHeader is the largest size of an encoded BatchHeader.
const MaxBatchHeader = core.MaxBatchHeader

// BatchClass says when apply may defer a batch.
type BatchClass = core.BatchClass

// The classes of a batch.
const (
	SlowBatch    = core.SlowBatch
	FastBatch    = core.FastBatch
	RenewalBatch = core.RenewalBatch
)

// BatchOutcome is what the sender of a batch must know besides the replies.
type BatchOutcome = core.BatchOutcome

// The bits of a BatchOutcome.
const (
	StoppedAtRead = core.StoppedAtRead
	GrewData      = core.GrewData
)

// CutBatchReplies appends the replies of those commands of a batch that ran to dst.
func CutBatchReplies(dst [][]byte, reply []byte) (BatchOutcome, [][]byte) {
	return core.CutBatchReplies(dst, reply)
}

// BatchIndex returns the log index in the reply to a batch with WantsIndex, or else 0.
func BatchIndex(reply []byte) uint64 { return core.BatchIndex(reply) }

// ClassOf returns the class of a batch that has only this command.
func ClassOf(spec *Spec) BatchClass {
	switch {
	case spec.Is(trait.Renews): // including UNLOCK, or a LOCK could overtake its owner's UNLOCK that has timed out
		return RenewalBatch
	case spec.Is(trait.CheapWrite), spec.Flags&Fast != 0:
		return FastBatch
	}
	return SlowBatch
}

// ReplyElementBytes is the memory that a resp.Reply takes for each element, besides its text.
const ReplyElementBytes = core.ReplyElementBytes
