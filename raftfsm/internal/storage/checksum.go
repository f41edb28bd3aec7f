package storage

import (
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/raft"
)

// On disk each entry has a checksum appended to its Extensions. raft-wal checks only the last
// write, at startup, and raft-boltdb checks nothing, so corruption on a leader's disk would
// otherwise be replicated.

const checksumSize = 8

// withChecksums returns copies, because raft still uses the originals.
func withChecksums(logs []*raft.Log) []*raft.Log {
	copies, out := make([]raft.Log, len(logs)), make([]*raft.Log, len(logs))
	for i, l := range logs {
		copies[i] = *l
		copies[i].Extensions = binary.BigEndian.AppendUint64(slices.Clip(l.Extensions), entryChecksum(l))
		out[i] = &copies[i]
	}
	return out
}

// stripChecksum removes an entry's checksum and reports whether it matched.
func stripChecksum(l *raft.Log) bool {
	at := len(l.Extensions) - checksumSize
	if at < 0 {
		return false
	}
	sum := binary.BigEndian.Uint64(l.Extensions[at:])
	l.Extensions = l.Extensions[:at:at]
	if at == 0 {
		l.Extensions = nil
	}
	return sum == entryChecksum(l)
}

func entryChecksum(l *raft.Log) uint64 {
	var b [33]byte
	binary.BigEndian.PutUint64(b[:], l.Index)
	binary.BigEndian.PutUint64(b[8:], l.Term)
	binary.BigEndian.PutUint64(b[16:], xxhash.Sum64(l.Data))
	binary.BigEndian.PutUint64(b[24:], xxhash.Sum64(l.Extensions))
	b[32] = byte(l.Type)
	return xxhash.Sum64(b[:])
}
