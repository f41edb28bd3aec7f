package slots

import (
	"encoding/json"
	"testing"
)

func TestOperations(t *testing.T) {
	a, b := Range(0, 100), Range(64, Count-1)
	for _, c := range []struct {
		set  Set
		text string
		len  int
	}{
		{Set{}, "", 0},
		{All(), "0-16383", Count},
		{a.Union(b), "0-16383", Count},
		{a.Intersect(b), "64-100", 37},
		{a.Minus(b), "0-63", 64},
		{All().Minus(Range(1, Count-2)), "0-0,16383-16383", 2},
	} {
		if c.set.String() != c.text || c.set.Len() != c.len {
			t.Errorf("got %v with %d slots, want %s with %d", c.set, c.set.Len(), c.text, c.len)
		}
		var decoded Set
		text, _ := json.Marshal(c.set)
		if err := json.Unmarshal(text, &decoded); err != nil || decoded != c.set {
			t.Errorf("%s decodes to %v, %v", text, decoded, err)
		}
	}
}

func TestParseRejects(t *testing.T) {
	for _, text := range []string{"1", "a-b", "2-1", "0-16384", "-1-3", "0-5,5-6", "7-8,1-2", "0-1,"} {
		if set, err := Parse(text); err == nil {
			t.Errorf("Parse(%q) = %v", text, set)
		}
	}
}
