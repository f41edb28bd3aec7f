package evict

import (
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"coordd/internal/wait"
	"coordd/store"
	"coordd/store/keyuse"
)

// Reads bypass the log, so each node sends the stamps that its reads changed to the others.
// A message is a list of records: group (1 byte), database (1), position (8) and stamp (4),
// little-endian. A lost message only makes eviction less accurate.
const (
	recordBytes   = 14
	maxRecords    = 1 << 15 // per message; further reads are dropped
	mergeRun      = 256     // records per view
	shareInterval = 10 * time.Millisecond
)

// readBuffer holds the next message.
type readBuffer struct {
	ready   wait.Signal // signals the first record
	mu      sync.Mutex  // guards message
	message []byte
}

func (b *readBuffer) add(group int, a keyuse.Access) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.message) == 0 {
		b.ready.Notify()
	}
	if len(b.message) < maxRecords*recordBytes {
		b.message = binary.LittleEndian.AppendUint64(append(b.message, byte(group), a.DB), a.Position)
		b.message = binary.LittleEndian.AppendUint32(b.message, uint32(a.Stamp))
	}
}

func (b *readBuffer) take() (message []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	message, b.message = b.message, make([]byte, 0, len(b.message))
	return message
}

// ShareReads broadcasts this node's reads until ctx ends.
func (e *Evictor) ShareReads(ctx context.Context) {
	for wait.Sleep(ctx, shareInterval) {
		select {
		case <-ctx.Done():
		case <-e.reads.ready:
			e.cfg.Broadcast(e.reads.take())
		}
	}
}

// Receive merges the reads that another node has broadcast. Malformed records are ignored.
func (e *Evictor) Receive(message []byte) {
	byGroup := map[byte][]keyuse.Access{}
	for r := range slices.Chunk(message, recordBytes) {
		if len(r) == recordBytes {
			byGroup[r[0]] = append(byGroup[r[0]], keyuse.Access{
				DB: r[1], Position: binary.LittleEndian.Uint64(r[2:]), Stamp: keyuse.Stamp(binary.LittleEndian.Uint32(r[10:])),
			})
		}
	}
	for _, g := range e.hosted() {
		for run := range slices.Chunk(byGroup[byte(g.Index)], mergeRun) {
			g.Engine.Inspect(g.Log.Now(), func(tx *store.Tx) {
				for _, a := range run {
					tx.MergeAccess(a)
				}
			})
		}
	}
}
