package store

import (
	"math/bits"
	"os"
	"slices"
	"strings"
	"testing"

	"coordd/internal/features"
)

// sampleHeader returns the line with which the sample of a kind begins.
func sampleHeader(kind hiddenKind) string {
	owners := map[hiddenOwner]string{
		ownedByKey: "key", ownedByGroup: "group", recordOfKey: "record-of-key", recordOfHiddenKey: "record-of-hidden-key",
	}
	words := []string{"==", kind.prefix, owners[kind.owner]}
	for _, trait := range []struct {
		bit  hiddenTraits
		word string
	}{{attachable, "attachable"}, {countsAsData, "data"}, {delaysReads, "delays-reads"}, {delaysDeadLetterReads, "delays-dead-letter-reads"}} {
		if kind.traits&trait.bit != 0 {
			words = append(words, trait.word)
		}
	}
	return strings.Join(words, " ")
}

// The samples need commands, which this package cannot import. So they run elsewhere, and their headers stand for the rows.
func TestEveryHiddenKindHasASample(t *testing.T) {
	const file = "testdata/hidden_state.txt"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(string(text), "\n")
	var headers []string
	for _, kind := range hiddenKinds {
		header := sampleHeader(kind)
		headers = append(headers, header)
		if !slices.Contains(lines, header) {
			t.Errorf("%s has no sample %q", file, header)
		}
	}
	for _, line := range lines {
		if strings.HasPrefix(line, "==") && !slices.Contains(headers, line) {
			t.Errorf("hiddenKinds has no row for the sample %q", line)
		}
	}
}

func TestHiddenPrefixesDoNotCollide(t *testing.T) {
	for i, kind := range hiddenKinds {
		for j, other := range hiddenKinds {
			if i != j && strings.HasPrefix(kind.prefix, other.prefix) {
				t.Errorf("the prefix %q begins with the prefix %q", kind.prefix, other.prefix)
			}
		}
	}
}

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
	if limit := bits.TrailingZeros(partWritten); len(keyParts) > limit {
		t.Errorf("a key has %d parts, but a patch has bits for %d", len(keyParts), limit)
	}
	if !slices.IsSortedFunc(keyParts, func(a, b partLayout) int { return a.since - b.since }) {
		t.Error("a part precedes one of an earlier feature version, whose position would change in an upgrade")
	}
}
