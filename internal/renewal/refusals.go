package renewal

import (
	"hash/maphash"

	lru "github.com/hashicorp/golang-lru/v2"
)

// An ID is the same, within a process, for renewals that differ only in their TTL.
type ID uint64

var seed = maphash.MakeSeed()

// IDOf returns the ID of a command on a database. It leaves out the name, and the TTL at a position.
func IDOf(db int, args []string, ttlPosition int) ID {
	type link struct {
		before uint64
		arg    string
	}
	hash := uint64(db)
	for i := 1; i < len(args); i++ {
		if i != ttlPosition {
			hash = maphash.Comparable(seed, link{hash, args[i]})
		}
	}
	return ID(hash)
}

// Refusals has apply's replies to the latest early renewals that found nothing to renew. It is local to a
// node and safe for concurrent use, so it can be read while a slow command has the store.
type Refusals struct{ replies cache }

// cache hides lru.Cache. Go would compile its generic methods again in each package that can reach the type.
type cache interface {
	Add(ID, []byte) (evicted bool)
	Get(ID) (reply []byte, found bool)
	Remove(ID) (found bool)
}

// NewRefusals returns an empty set.
func NewRefusals() Refusals {
	const size = 32 << 10
	replies, _ := lru.New[ID, []byte](size) // fails only for a size of 0
	return Refusals{replies}
}

// Add records a refusal, and keeps its bytes.
func (r Refusals) Add(id ID, reply []byte) { r.replies.Add(id, reply) }

// Remove follows a renewal that has succeeded.
func (r Refusals) Remove(id ID) { r.replies.Remove(id) }

// Get returns the last refusal of a renewal, which the caller must not change.
func (r Refusals) Get(id ID) (reply []byte, found bool) { return r.replies.Get(id) }
