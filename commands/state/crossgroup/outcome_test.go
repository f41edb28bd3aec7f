package crossgroup

import (
	"testing"

	"coordd/resp"
)

func TestMergeKeepsTheFirstError(t *testing.T) {
	for _, kind := range []MergeKind{First, Sum, Concatenation, Disjunction} {
		if got := (Merge{Kind: kind}).of([]resp.Reply{resp.Array(resp.Int(1)), resp.Error("ERR one"), resp.Error("ERR two")}); got.Str != "ERR one" {
			t.Errorf("kind %d: %v", kind, got)
		}
	}
}
