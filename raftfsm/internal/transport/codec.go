package transport

import (
	"encoding/binary"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/varint"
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
	b = varint.AppendBytes(varint.AppendBytes(b, req.ID), req.Addr)
	b = varint.AppendUints(b, uint64(req.ProtocolVersion), req.Term, req.PrevLogEntry, req.PrevLogTerm, req.LeaderCommitIndex)
	for _, e := range req.Entries {
		b = varint.AppendUints(b, e.Index, e.Term, uint64(e.Type), uint64(len(e.Data)))
		b = varint.AppendBytes(appendData(b, e.Data), e.Extensions)
	}
	return b
}

// DecodeRequest reverses EncodeRequest. Entries get the local time as AppendedAt.
func DecodeRequest(b []byte) (*raft.AppendEntriesRequest, error) {
	if len(b) < 4 {
		return nil, varint.ErrMalformed
	}
	d, req := varint.Reader{Rest: b[4:]}, new(raft.AppendEntriesRequest)
	field := func() []byte { // nil if it is empty, as it was sent
		if b := d.Bytes(); len(b) > 0 {
			return b
		}
		return nil
	}
	req.ID, req.Addr, req.ProtocolVersion = field(), field(), raft.ProtocolVersion(d.Uint())
	req.Term, req.PrevLogEntry, req.PrevLogTerm, req.LeaderCommitIndex = d.Uint(), d.Uint(), d.Uint(), d.Uint()
	for now := time.Now(); d.More(); {
		req.Entries = append(req.Entries, &raft.Log{
			Index: d.Uint(), Term: d.Uint(), Type: raft.LogType(d.Uint()), Data: field(), Extensions: field(), AppendedAt: now,
		})
	}
	return req, d.Err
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
	return varint.AppendUints(make([]byte, 0, 16), resp.Term, resp.LastLog, flags)
}

// DecodeResponse reads the reply to an encoded request.
func DecodeResponse(b []byte) (raft.AppendEntriesResponse, error) {
	d := varint.Reader{Rest: b}
	term, last, flags := d.Uint(), d.Uint(), d.Uint()
	return raft.AppendEntriesResponse{
		Term: term, LastLog: last, Success: flags&flagSuccess != 0, NoRetryBackoff: flags&flagNoRetryBackoff != 0,
	}, d.Err
}
