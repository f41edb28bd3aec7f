// Package once deduplicates the writes that clients send with ONCE.
//
// Each group keeps, for every session that has written to it, the highest sequence number that
// the client has acknowledged and the replies above it. Apply calls Begin before such a write
// and Record after it. A repeat is routed by the same slot as the first attempt, and a slot move
// copies all records, so the group that serves the slot has every record that it needs.
package once

import (
	"encoding/binary"
	"strconv"

	"github.com/zeebo/xxh3"

	"coordd/commands/core"
	"coordd/commands/internal/handler"
	"coordd/internal/varint"
	"coordd/resp"
)

const maxSessionBytes = 128

// Request identifies one write among all attempts at it.
type Request struct {
	User, Session string
	Seq, Acked    uint64
	Digest        uint64 // of the command as the client sent it
	Slot          uint16 // whose group runs it
	Waits         bool   // an earlier attempt may be in a wait queue
}

// Parse reads the arguments "session seq acked" of ONCE.
func Parse(user string, args []string) (r Request, invalid resp.Reply) {
	seq, seqOK := core.ParseInt(args[1])
	acked, ackedOK := core.ParseInt(args[2])
	switch {
	case args[0] == "" || len(args[0]) > maxSessionBytes:
		return r, resp.Error("ERR the session of ONCE must have 1 to " + strconv.Itoa(maxSessionBytes) + " bytes")
	case !seqOK || seq < 1:
		return r, resp.Error("ERR the seq of ONCE must be a positive integer")
	case !ackedOK || acked < 0:
		return r, resp.Error("ERR the acked of ONCE must be 0 or a positive integer")
	}
	return Request{User: user, Session: args[0], Seq: uint64(seq), Acked: uint64(acked)}, resp.Reply{}
}

// Hash adds a part of the command to Digest. All nodes must compute the same.
func (r *Request) Hash(part string) { r.Digest = xxh3.HashStringSeed(part, r.Digest) }

// Encode returns the form of a request in the log. It ends with the key of its session.
func (r *Request) Encode() string {
	slot := uint64(r.Slot) << 1
	if r.Waits {
		slot++
	}
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 96), r.Digest)
	b = varint.AppendBytes(append(varint.AppendUints(b, r.Seq, r.Acked, slot), sessionPrefix...), r.User)
	return string(append(b, r.Session...))
}

// Logged is a Request as apply sees it.
type Logged struct {
	Slot  uint16
	Waits bool

	key, digest string // of the session; 8 bytes
	seq, acked  uint64
}

// Decode reads what Request.Encode wrote. The result aliases text.
func Decode(text string) (r Logged) {
	var slot uint64
	r.digest, text = text[:8], text[8:]
	r.seq, text = handler.MustCutUvarint(text)
	r.acked, text = handler.MustCutUvarint(text)
	slot, r.key = handler.MustCutUvarint(text)
	r.Slot, r.Waits = uint16(slot>>1), slot&1 != 0
	return r
}

// ID is the same for all attempts at a request, and differs between requests.
func (r Logged) ID() string { return string(binary.AppendUvarint([]byte(r.digest), r.seq)) + r.key }
