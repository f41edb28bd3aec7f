package store

import (
	"encoding/binary"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// packedKey, in Transactions, has the hashes of the keys of Holds.AddMany.
const packedKey = "held"

func appendHashes(b []byte, keys ...string) []byte {
	for _, key := range keys {
		b = binary.BigEndian.AppendUint64(b, xxhash.Sum64String(key))
	}
	return b
}

// AddMany is a cheaper Add for up to a few thousand keys that are not held. Some other key must be held
// too. It requires features.V4.
func (h Holds) AddMany(keys []string) {
	packed, _ := h.tx.s.transactionValue(packedKey)
	h.setPacked(packed + string(appendHashes(make([]byte, 0, 8*len(keys)), keys...)))
}

// RemoveMany takes the keys of one AddMany. Remove must follow for each.
func (h Holds) RemoveMany(keys []string) {
	packed, _ := h.tx.s.transactionValue(packedKey)
	h.setPacked(strings.Replace(packed, string(appendHashes(make([]byte, 0, 8*len(keys)), keys...)), "", 1))
}

func (h Holds) setPacked(packed string) {
	if packed == "" {
		h.tx.On(Transactions).Delete(packedKey)
	} else {
		h.tx.On(Transactions).Set(packedKey, packed)
	}
}

func (s *Store) heldAmongMany(key string) bool {
	packed, ok := s.transactionValue(packedKey)
	return ok && strings.Contains(packed, string(appendHashes(make([]byte, 0, 8), key)))
}
