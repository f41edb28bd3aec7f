package hiddenkey

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// sampleHeader returns the line with which the sample of a kind begins.
func sampleHeader(kind kind) string {
	owners := map[owner]string{
		ownedByKey: "key", ownedByGroup: "group", recordOfKey: "record-of-key", recordOfHiddenKey: "record-of-hidden-key",
	}
	words := []string{"==", kind.prefix, owners[kind.owner]}
	for _, trait := range []struct {
		bit  traits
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
	const file = "testdata/samples.txt"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(string(text), "\n")
	var headers []string
	for _, kind := range kinds {
		header := sampleHeader(kind)
		headers = append(headers, header)
		if !slices.Contains(lines, header) {
			t.Errorf("%s has no sample %q", file, header)
		}
	}
	for _, line := range lines {
		if strings.HasPrefix(line, "==") && !slices.Contains(headers, line) {
			t.Errorf("kinds has no row for the sample %q", line)
		}
	}
}

func TestHiddenPrefixesDoNotCollide(t *testing.T) {
	for i, kind := range kinds {
		for j, other := range kinds {
			if i != j && strings.HasPrefix(kind.prefix, other.prefix) {
				t.Errorf("the prefix %q begins with the prefix %q", kind.prefix, other.prefix)
			}
		}
	}
}
