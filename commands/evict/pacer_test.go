package evict

import "testing"

func TestPacer(t *testing.T) {
	const mb, million = 1 << 20, 1 << 20
	var allocated int64
	p := pacer{allocated: func() int64 { return allocated }}
	for _, step := range []struct {
		what                          string
		allocate, data, scaled, limit int64
		least, want                   depth
	}{
		{"far from the limit", 20, 10, 0, 100, noKeys, noKeys},
		{"allocations add up", 25, 10, 0, 100, noKeys, changedKeys},
		{"they count from the last measurement", 25, 10, 0, 100, noKeys, noKeys},
		{"on request", 0, 10, 0, 100, changedKeys, changedKeys},
		{"near the limit", 0, 97, 0, 100, noKeys, changedKeys},
		{"too little can hide in a collection", 12, 97, 1000, 100, noKeys, changedKeys},
		{"enough can", 1, 97, 1000, 100, noKeys, scaledCollections},
		{"a long walk is not paid for", 30, 97, million, 100, noKeys, changedKeys},
		{"it is", 3, 97, million, 100, noKeys, scaledCollections},
		{"what hides is far from the limit", 40, 10, 1000, 100, changedKeys, changedKeys},
		{"it adds up over measurements", 10, 10, 1000, 100, noKeys, scaledCollections},
		{"without a limit", 1000, 10, 1000, 0, changedKeys, changedKeys},
	} {
		allocated += step.allocate * mb
		if got := p.next(&size{data: step.data * mb, scaled: step.scaled}, step.limit*mb, step.least); got != step.want {
			t.Errorf("%s: depth %d, want %d", step.what, got, step.want)
		}
	}
}
