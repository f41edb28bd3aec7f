package storage

import (
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/raft"
)

// Each entry of a log carries a checksum of its own on disk, behind what raft
// itself keeps in Extensions: raft-wal checks the last write alone, and only at
// start, and raft-boltdb checks nothing. An entry that has changed on the disk of
// a leader would otherwise reach the followers, and their states.

const checksumSize = 8

// seal returns copies of logs with checksums; others hold on to logs themselves.
func withChecksums(logs []*raft.Log) []*raft.Log {
	copies, out := make([]raft.Log, len(logs)), make([]*raft.Log, len(logs))
	for i, l := range logs {
		copies[i] = *l
		copies[i].Extensions = binary.BigEndian.AppendUint64(slices.Clip(l.Extensions), entryChecksum(l))
		out[i] = &copies[i]
	}
	return out
}

// unseal checks an entry that was read and takes its checksum off.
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
