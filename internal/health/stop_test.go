package health

import "testing"

func TestQuorumsThatNeed(t *testing.T) {
	for _, c := range []struct {
		nodes  string
		down   []string
		needed bool // node a
	}{
		{"a", nil, false},
		{"a b", nil, false},
		{"a b c", nil, false},
		{"a b c", []string{"c"}, true},
		{"b a c", []string{"a"}, false},
		{"a b c", []string{"b", "c"}, false},
		{"a b c d e", []string{"e"}, false},
		{"a b c d e", []string{"d", "e"}, true},
	} {
		r := assess(c.nodes, func(f fixture) {
			for _, id := range c.down {
				delete(f.views, id)
			}
		})
		if got := r.QuorumsThatNeed("a"); len(got) > 0 != c.needed {
			t.Errorf("%s with %v down: got groups %v, want needed = %v", c.nodes, c.down, got, c.needed)
		}
	}
}
