package store

import (
	"math/bits"
	"slices"
	"strings"
	"testing"

	"coordd/internal/features"
	"coordd/internal/hiddenkey"
)

// Copies and patches name the parts of a key by position, so those of a released version never change.
func TestOrderOfKeyParts(t *testing.T) {
	const upToV6 = "ik &ik(record) tk &tk(record) sk @k(record) k(visible)"
	for version, want := range map[int]string{
		features.V3: upToV6,
		features.V6: upToV6,
		features.V7: upToV6 + " rk dk fk ok ak",
		features.V9: upToV6 + " rk dk fk ok ak uk jk lk",
	} {
		s := New(testSlot)
		s.SetFeatureVersion(version)
		var names []string
		for _, part := range s.View(0).allPartsOf("k") {
			name := part.key
			if part.isRecord {
				name += "(record)"
			}
			if !part.db.isReserved() {
				name += "(visible)"
			}
			names = append(names, name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("feature version %d: got %s, want %s", version, got, want)
		}
	}
}

func TestKeyPartsFitTheFormatOfPatches(t *testing.T) {
	if limit := bits.TrailingZeros(partWritten); len(hiddenkey.Parts) > limit {
		t.Errorf("a key has %d parts, but a patch has bits for %d", len(hiddenkey.Parts), limit)
	}
	if !slices.IsSortedFunc(hiddenkey.Parts, func(a, b hiddenkey.Part) int { return a.Since - b.Since }) {
		t.Error("a part precedes one of an earlier feature version, whose position would change in an upgrade")
	}
}
