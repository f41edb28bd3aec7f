package store

import (
	"encoding/binary"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// packedKey, in Transactions, has the hashes of the keys of HoldMany.
const packedKey = "held"

func appendHashes(b []byte, keys ...string) []byte {
	for _, key := range keys {
		b = binary.BigEndian.AppendUint64(b, xxhash.Sum64String(key))
	}
	return b
}

// HoldMany is a cheaper Hold for up to a few thousand keys that are not held. Some other key must be held
// too. It requires features.V4.
func (tx *Tx) HoldMany(keys []string) {
	packed, _ := tx.s.transactionValue(packedKey)
	tx.setPacked(packed + string(appendHashes(make([]byte, 0, 8*len(keys)), keys...)))
}

// UnholdMany takes the keys of one HoldMany. Unhold must follow for each.
func (tx *Tx) UnholdMany(keys []string) {
	packed, _ := tx.s.transactionValue(packedKey)
	tx.setPacked(strings.Replace(packed, string(appendHashes(make([]byte, 0, 8*len(keys)), keys...)), "", 1))
}

func (tx *Tx) setPacked(packed string) {
	if packed == "" {
		tx.On(Transactions).Delete(packedKey)
	} else {
		tx.On(Transactions).Set(packedKey, packed)
	}
}

func (s *Store) heldAmongMany(key string) bool {
	packed, ok := s.transactionValue(packedKey)
	return ok && strings.Contains(packed, string(appendHashes(make([]byte, 0, 8), key)))
}
