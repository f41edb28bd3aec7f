package transport

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// On a shared connection a request is the group in four bytes, followed by varints and
// length-prefixed strings. Decoded messages point into the received bytes.

// EncodeRequest returns the wire form of a group's request.
func EncodeRequest(group uint32, req *raft.AppendEntriesRequest) []byte {
	size := 80 + len(req.ID) + len(req.Addr)
	for _, e := range req.Entries {
		size += 32 + len(e.Data) + len(e.Extensions)
	}
	return encodeRequest(make([]byte, 0, size), group, req, func(b, data []byte) []byte { return append(b, data...) })
}

// encodeInParts is EncodeRequest without a copy of the entries' data.
func encodeInParts(group uint32, req *raft.AppendEntriesRequest) (parts [][]byte) {
	end := encodeRequest(nil, group, req, func(b, data []byte) []byte {
		parts = append(parts, b, data)
		return b[len(b):]
	})
	return append(parts, end)
}

func encodeRequest(b []byte, group uint32, req *raft.AppendEntriesRequest, appendData func(b, data []byte) []byte) []byte {
	b = binary.BigEndian.AppendUint32(b, group)
	b = appendBytes(appendBytes(b, req.ID), req.Addr)
	b = appendInts(b, uint64(req.ProtocolVersion), req.Term, req.PrevLogEntry, req.PrevLogTerm, req.LeaderCommitIndex)
	for _, e := range req.Entries {
		b = appendInts(b, e.Index, e.Term, uint64(e.Type), uint64(len(e.Data)))
		b = appendBytes(appendData(b, e.Data), e.Extensions)
	}
	return b
}

// DecodeRequest reverses EncodeRequest. Entries get the local time as AppendedAt.
func DecodeRequest(b []byte) (*raft.AppendEntriesRequest, error) {
	if len(b) < 4 {
		return nil, errMalformed
	}
	d, req := decoder{b: b[4:]}, new(raft.AppendEntriesRequest)
	req.ID, req.Addr, req.ProtocolVersion = d.bytes(), d.bytes(), raft.ProtocolVersion(d.int())
	req.Term, req.PrevLogEntry, req.PrevLogTerm, req.LeaderCommitIndex = d.int(), d.int(), d.int(), d.int()
	for now := time.Now(); len(d.b) > 0; {
		req.Entries = append(req.Entries, &raft.Log{
			Index: d.int(), Term: d.int(), Type: raft.LogType(d.int()), Data: d.bytes(), Extensions: d.bytes(), AppendedAt: now,
		})
	}
	return req, d.err
}

const (
	flagSuccess = 1 << iota
	flagNoRetryBackoff
)

func encodeResponse(resp *raft.AppendEntriesResponse) []byte {
	var flags uint64
	if resp.Success {
		flags |= flagSuccess
	}
	if resp.NoRetryBackoff {
		flags |= flagNoRetryBackoff
	}
	return appendInts(make([]byte, 0, 16), resp.Term, resp.LastLog, flags)
}

// DecodeResponse reads the reply to an encoded request.
func DecodeResponse(b []byte) (raft.AppendEntriesResponse, error) {
	d := decoder{b: b}
	term, last, flags := d.int(), d.int(), d.int()
	return raft.AppendEntriesResponse{
		Term: term, LastLog: last, Success: flags&flagSuccess != 0, NoRetryBackoff: flags&flagNoRetryBackoff != 0,
	}, d.err
}

func appendInts(b []byte, values ...uint64) []byte {
	for _, v := range values {
		b = binary.AppendUvarint(b, v)
	}
	return b
}

func appendBytes(b, value []byte) []byte { return append(appendInts(b, uint64(len(value))), value...) }

var errMalformed = errors.New("malformed AppendEntries message")

// decoder returns zero values after an error.
type decoder struct {
	b   []byte
	err error
}

func (d *decoder) int() uint64 {
	v, n := binary.Uvarint(d.b)
	if n <= 0 {
		d.b, d.err = nil, errMalformed
		return 0
	}
	d.b = d.b[n:]
	return v
}

func (d *decoder) bytes() []byte {
	n := d.int()
	if n > uint64(len(d.b)) {
		d.b, d.err = nil, errMalformed
	}
	if n == 0 || d.err != nil {
		return nil
	}
	value := d.b[:n:n]
	d.b = d.b[n:]
	return value
}
