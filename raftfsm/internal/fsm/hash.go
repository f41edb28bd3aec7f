package fsm

import (
	"encoding/binary"
	"sync"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/raft"
)

// Checkpoint is the hash of a group's whole state after the entry at Index.
type Checkpoint struct {
	Index uint64
	Hash  uint64
}

// Hashes is what replicas compare to detect divergence. A hash with index 0 is missing.
type Hashes struct {
	Latest Checkpoint // chained over all entries and replies
	Older  Checkpoint // the same, at an index that a slower replica has probably reached
	State  Checkpoint // of the whole state, at the last checkpoint entry
}

// Verdict is the result of comparing Hashes. The values are on the wire and never change.
type Verdict byte

// The verdicts.
const (
	Unknown Verdict = iota // those indexes are not applied yet, or were too long ago
	Same
	Differs
)

const (
	keptHashes  = 8192 // recent entries at which hashes can be compared
	olderStride = 256  // Hashes.Older is at a multiple of this
)

// hashChain keeps the chained hash after each recent entry.
type hashChain struct {
	digest xxhash.Digest // used only by the goroutine that applies

	mu            sync.Mutex // guards all below
	latest, state Checkpoint
	recent        []Checkpoint // a ring that grows to keptHashes
}

// link adds an entry and its replies. Replicas that agree on the result agree on all before it.
func (c *hashChain) link(l *raft.Log, replies [][]byte) {
	var head [16]byte
	binary.BigEndian.PutUint64(head[:], c.latest.Hash) // only this goroutine changes it
	binary.BigEndian.PutUint64(head[8:], l.Index)
	c.digest.Reset()
	_, _ = c.digest.Write(head[:])
	_, _ = c.digest.Write(l.Data)
	for _, r := range replies {
		_, _ = c.digest.Write(r)
	}
	c.add(Checkpoint{l.Index, c.digest.Sum64()}, false)
}

func (c *hashChain) add(h Checkpoint, restored bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if restored {
		clear(c.recent)
	}
	for uint64(len(c.recent)) <= h.Index%keptHashes {
		c.recent = append(c.recent, Checkpoint{})
	}
	c.latest, c.recent[h.Index%keptHashes] = h, h
}

// at returns the ring's slot for an index, which may hold another. It requires c.mu.
func (c *hashChain) at(index uint64) Checkpoint {
	if slot := index % keptHashes; slot < uint64(len(c.recent)) {
		return c.recent[slot]
	}
	return Checkpoint{}
}

// checkpoint hashes the whole state in the background.
func (f *FSM) checkpoint(index uint64) {
	state := f.Machine.Freeze()
	f.hooks.Background(func() {
		defer state.Release()
		hash := state.Hash()
		f.hashes.mu.Lock()
		defer f.hashes.mu.Unlock()
		f.hashes.state = Checkpoint{index, hash}
	})
}

// Hashes returns the replica's current hashes.
func (f *FSM) Hashes() Hashes {
	c := &f.hashes
	c.mu.Lock()
	defer c.mu.Unlock()
	h := Hashes{Latest: c.latest, State: c.state}
	if older := c.latest.Index / olderStride * olderStride; c.at(older).Index == older {
		h.Older = c.at(older)
	}
	return h
}

// Compare checks another replica's hashes against this one's at the same indexes.
func (f *FSM) Compare(h Hashes) Verdict {
	c := &f.hashes
	c.mu.Lock()
	defer c.mu.Unlock()
	return max(compare(h.Latest, c.at(h.Latest.Index)), compare(h.Older, c.at(h.Older.Index)), compare(h.State, c.state))
}

func compare(a, b Checkpoint) Verdict {
	switch {
	case a.Index == 0 || a.Index != b.Index:
		return Unknown
	case a.Hash == b.Hash:
		return Same
	}
	return Differs
}
