package core

import (
	"encoding/binary"

	"coordd/internal/varint"
)

// A batch is one client's pipeline, or a part of it, as a single log command:
//
//	byte     0xff, which no plain command starts with
//	byte     class, plus wantsIndex and hasOrigin
//	uvarint  deferrals
//	uvarint  budget in KiB
//	bytes    with hasOrigin: the origin, after its uvarint length
//	each     a command (EncodeCommand)
//
// Its reply has those of the commands that ran, which may be fewer:
//
//	byte     BatchOutcome
//	8 bytes  with HasIndex: the log index, little-endian
//	each     4 bytes of length, little-endian, then the reply
//
// Both are new in feature version 3.
const (
	batchMark  = 0xff
	wantsIndex = 0x80
	hasOrigin  = 0x40
)

// MaxBatchHeader is the largest size of an encoded BatchHeader, besides its Origin.
const MaxBatchHeader = 2 + 3*binary.MaxVarintLen32

// BatchClass says when apply may defer a batch. The values are in the log.
type BatchClass byte

// The classes.
const (
	SlowBatch    BatchClass = iota // a batch that is deferred when its entry has used up its work or its memory
	FastBatch                      // a batch that is deferred when its entry has used up its memory
	RenewalBatch                   // never
)

// BatchHeader is what the sender of a batch decides for all replicas.
type BatchHeader struct {
	Class      BatchClass
	Deferrals  int    // how often apply has deferred it; the batch with the most runs first
	Budget     int    // bytes that each command may use
	WantsIndex bool   // see BatchIndex
	Origin     string // the origin of all its commands, as in logcmd.From
}

// Append appends the header, which the commands follow.
func (h BatchHeader) Append(dst []byte) []byte {
	class := byte(h.Class)
	if h.WantsIndex {
		class |= wantsIndex
	}
	if h.Origin != "" {
		class |= hasOrigin
	}
	dst = varint.AppendUints(append(dst, batchMark, class), uint64(h.Deferrals), uint64(h.Budget>>10))
	if h.Origin != "" {
		dst = varint.AppendBytes(dst, h.Origin)
	}
	return dst
}

// IsBatch reports whether a log command is a batch.
func IsBatch(cmd []byte) bool { return len(cmd) > 1 && cmd[0] == batchMark }

// CutBatchHeader splits a batch into its header and its commands. Both alias it.
func CutBatchHeader(batch []byte) (h BatchHeader, cmds []byte, err error) {
	r, class := varint.Reader{Rest: batch[2:]}, batch[1]
	h.Class, h.WantsIndex = BatchClass(class&^(wantsIndex|hasOrigin)), class&wantsIndex != 0
	h.Deferrals, h.Budget = int(r.Uint()), int(r.Uint())<<10
	if class&hasOrigin != 0 {
		h.Origin = UnsafeString(r.Bytes())
	}
	return h, r.Rest, r.Err
}

// BatchOutcome is what the sender of a batch must know besides the replies.
type BatchOutcome byte

// The bits of a BatchOutcome.
const (
	StoppedAtRead BatchOutcome = 1 << iota // the next command is a read with a large reply
	GrewData                               // the data has grown by so much that memory should be checked again
	HasIndex                               // see BatchIndex
)

// AppendOutcome begins the reply to a batch that is applied at a log index.
func (h BatchHeader) AppendOutcome(dst []byte, index uint64) []byte {
	if !h.WantsIndex {
		return append(dst, 0)
	}
	return binary.LittleEndian.AppendUint64(append(dst, byte(HasIndex)), index)
}

// BatchIndex returns the log index in a batch's reply, or 0 if the batch did not ask for it.
func BatchIndex(reply []byte) uint64 {
	if BatchOutcome(reply[0])&HasIndex == 0 {
		return 0
	}
	return binary.LittleEndian.Uint64(reply[1:])
}

// CutBatchReplies appends the replies in a batch's reply to dst. They alias it.
func CutBatchReplies(dst [][]byte, reply []byte) (BatchOutcome, [][]byte) {
	rest := reply[1:]
	if BatchOutcome(reply[0])&HasIndex != 0 {
		rest = rest[8:]
	}
	for len(rest) > 0 {
		end := 4 + binary.LittleEndian.Uint32(rest)
		dst, rest = append(dst, rest[4:end]), rest[end:]
	}
	return BatchOutcome(reply[0]), dst
}
