package queue

import (
	"encoding/binary"
	"encoding/hex"
	"math"

	"github.com/zeebo/xxh3"

	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/internal/varint"
	"coordd/resp"
	"coordd/store"
)

// job is the identity of an item, from feature version 9. The zero value is that of an item which has none yet.
//
// An ID that the producer has not chosen is the time and a hash, so it needs no counter, and differs from those
// of other queues and of the cluster that a backup came from.
type job struct {
	enqueued int64 // Unix ms
	hash     uint64
	chosen   string
}

// hasIdentities reports whether items get a job.
func hasIdentities(tx *store.Tx) bool { return tx.FeatureVersion() >= features.V9 }

// newJob needs a number that no other job of the list has in that millisecond.
func newJob(list string, enqueued int64, number uint64) job {
	return job{enqueued: max(enqueued, 1), hash: xxh3.HashStringSeed(list, number)}
}

// pushedJob is newJob for a command. The random sequence is not replicated between commands.
func pushedJob(tx *store.Tx, list string) job {
	return newJob(list, tx.Now(), uint64(tx.Intn(math.MaxInt)))
}

// identified returns i with a job, for an item that was added by a list command or by an old release.
func (i item) identified(tx *store.Tx, list, ticket string) item {
	if !i.job.exists() && hasIdentities(tx) {
		i.job = newJob(list, tx.Now(), hashItem(ticket))
	}
	return i
}

func (j job) exists() bool { return j.enqueued != 0 }

// The bytes of a generated ID.
const (
	timeBytes = 6
	hashBytes = 8
)

// id returns "" for the zero value.
func (j job) id() string {
	if j.chosen != "" || !j.exists() {
		return j.chosen
	}
	var b [2 * numberSize]byte
	binary.BigEndian.PutUint64(b[:], uint64(j.enqueued))
	binary.BigEndian.PutUint64(b[numberSize:], j.hash)
	return hex.EncodeToString(b[numberSize-timeBytes:])
}

// generatedJob is the inverse of id. It returns the zero value if the text is no generated ID.
func generatedJob(id string) job {
	b, err := hex.DecodeString(id)
	if err != nil || len(b) != timeBytes+hashBytes {
		return job{}
	}
	b = append(make([]byte, numberSize-timeBytes), b...)
	return job{enqueued: int64(binary.BigEndian.Uint64(b)), hash: binary.BigEndian.Uint64(b[numberSize:])}
}

// digest is even, unlike hashItem.
func (j job) digest() uint64 { return xxh3.Hash(j.append(make([]byte, 0, 32))) &^ 1 }

// appendFields adds those of a job to a row of a listing.
func (j job) appendFields(row []resp.Reply) []resp.Reply {
	return append(row, resp.Bulk("id"), resp.Bulk(j.id()), resp.Bulk("enqueued"), resp.Int(j.enqueued))
}

// append is part of the snapshot format.
func (j job) append(b []byte) []byte {
	b = varint.AppendBytes(varint.AppendUints(b, uint64(j.enqueued)), j.chosen)
	if j.chosen != "" {
		return b
	}
	return binary.BigEndian.AppendUint64(b, j.hash)
}

// cutJob is the inverse of append.
func cutJob(text string) (j job, rest string) {
	enqueued, text := handler.MustCutUvarint(text)
	size, text := handler.MustCutUvarint(text)
	j.enqueued = int64(enqueued)
	if size != 0 {
		j.chosen = text[:size]
		return j, text[size:]
	}
	j.hash = binary.BigEndian.Uint64([]byte(text[:hashBytes]))
	return j, text[hashBytes:]
}
