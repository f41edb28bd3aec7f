package ring

import (
	"strings"

	"coordd/internal/slots"
)

// Slots is the number of slots, as in Redis Cluster: clients compute them too.
const Slots = 16384

// SlotOf returns the slot of key, 0 to Slots-1: CRC16 of its HashTag, modulo
// Slots, exactly as Redis Cluster's CLUSTER KEYSLOT. It allocates nothing.
func SlotOf(key string) uint16 { return slots.Of(key) }

// HashTag returns the part of key that decides its slot: what stands between
// the first "{" and the first "}" after it or, where there is no such pair or
// nothing between them, the whole key.
func HashTag(key string) string { return slots.HashTag(key) }

// SlotOfPattern returns the slot of every key that a pattern of SORT stands for,
// whatever takes the place of its first star; one is false where they may be of
// several: where the pattern has no hash tag before the star.
func SlotOfPattern(pattern string) (slot uint16, one bool) {
	before, _, _ := strings.Cut(pattern, "*")
	return SlotOf(before), HashTag(before) != before
}
