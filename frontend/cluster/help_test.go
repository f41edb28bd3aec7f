package cluster

import (
	"slices"
	"testing"
)

func TestHelpListsConfiguredCommandsInOrder(t *testing.T) {
	for _, m := range []Maintainer{nil, struct{ Maintainer }{}} {
		c := &cluster{Config{Maintainer: m}}
		var calls []string
		for entry := range slices.Chunk(c.help(nil, nil).Elems[1:], 2) {
			calls = append(calls, entry[0].Str)
		}
		if !slices.IsSorted(calls) || !slices.Contains(calls, "KEYSLOT key") || slices.Contains(calls, "DRAIN node") != (m != nil) {
			t.Errorf("with maintainer %v: %q", m, calls)
		}
	}
}
