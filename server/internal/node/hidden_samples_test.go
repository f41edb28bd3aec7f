package node

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// hiddenSamplesFile explains its own format.
const hiddenSamplesFile = "../../../internal/hiddenkey/testdata/samples.txt"

// The keys of all samples have homeTag, which is in the first of two groups. awayKey is in the second.
var homeTag, awayKey = tagInGroup(0), tagInGroup(1)

func tagInGroup(group int) string {
	for i := 0; ; i++ {
		if tag := fmt.Sprintf("{%d}", i); ring.New(2).Owner(ring.SlotOf(tag)) == group+1 {
			return tag
		}
	}
}

// hiddenSample makes one kind of hidden state.
type hiddenSample struct {
	prefix string
	words  []string // its owner, traits and notes
	key    string
	setup  [][]string
	change []string
}

func readHiddenSamples(t *testing.T) (samples []*hiddenSample) {
	text, err := os.ReadFile(hiddenSamplesFile)
	if err != nil {
		t.Fatal(err)
	}
	var s *hiddenSample
	for line := range strings.Lines(string(text)) {
		key := fmt.Sprintf("%ssample%02d", homeTag, len(samples))
		switch words := strings.Fields(strings.ReplaceAll(line, "KEY", key)); {
		case len(words) == 0 || words[0] == "#":
		case words[0] == "==":
			s = &hiddenSample{prefix: words[1], words: words[2:]}
			samples = append(samples, s)
		case words[0] == "!":
			s.words = append(s.words, words[1:]...)
		case words[0] == ">":
			s.change = words[1:]
		default:
			s.key = key
			s.setup = append(s.setup, words)
		}
	}
	for _, s := range samples {
		if s.setup == nil || s.change == nil {
			t.Fatalf("the sample of %q needs commands that make its state, and one that changes it", s.prefix)
		}
	}
	return samples
}

func (s *hiddenSample) is(word string) bool { return slices.Contains(s.words, word) }

// keysIn returns the sample's keys in the Reserved database beside tx.
func (s *hiddenSample) keysIn(tx *store.Tx) (keys []string) {
	tx.Reserved().Each(func(key string, _ store.Type) bool {
		if strings.HasPrefix(key, s.prefix) && (s.is("group") || strings.Contains(key, s.key)) {
			keys = append(keys, key)
		}
		return true
	})
	return keys
}

// hiddenState is what one group has of a sample.
type hiddenState struct {
	contents string
	elements int
	timed    bool // a field has a deadline
}

// stateIn includes what is due but not removed, which a view of the engine would hide.
func (s *hiddenSample) stateIn(table *commands.Table, e *commands.Engine) (state hiddenState) {
	reads := map[store.Type]string{
		store.StringType: "MGET k", store.HashType: "HGETALL k", store.ListType: "LRANGE k 0 -1",
		store.SetType: "SMEMBERS k", store.ZSetType: "ZRANGE k 0 -1 WITHSCORES",
	}
	view := e.Freeze().View(ring.SlotOf)
	hidden := view.Reserved()
	view.Clocks().AsOf(0, func() {
		for _, key := range s.keysIn(view) {
			args := replaced(strings.Fields(reads[hidden.Type(key)]), "k", key)
			reply := table.Lookup(args[0]).Data(hidden, args)
			state.contents += string(reply.Append(nil, resp.RESP2))
			state.elements += len(reply.Elems)
			h, _ := hidden.Hash(key)
			h.Each(func(field, _ string) bool {
				state.timed = state.timed || h.MemberDeadline(field) != 0
				return true
			})
		}
	})
	return state
}
