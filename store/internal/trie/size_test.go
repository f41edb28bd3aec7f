package trie

import (
	"strconv"
	"testing"
)

func TestMeasureVisitsOnlyChanges(t *testing.T) {
	const n = 5000
	var tr Trie[record, *record]
	for i := range n {
		name := strconv.Itoa(i)
		Put(&tr, Hash(name), name, record{label: name, val: 2})
	}
	size := func(_ uint64, r *record) (int64, int64) { return int64(r.val), 1 }
	expect := func(want int64, budget int) {
		t.Helper()
		if bytes, subtotal := Measure(&tr, &budget, size); bytes != want || subtotal != n || budget <= 0 {
			t.Fatalf("measured %d and %d with %d left, want %d and %d", bytes, subtotal, budget, want, n)
		}
	}
	if bytes, _ := Measure(&tr, new(n/2), size); bytes >= 2*n {
		t.Fatalf("measured %d bytes on half the budget", bytes)
	}
	expect(2*n, n/2+1)
	Ref(&tr, Hash("7"), "7").val++
	expect(2*n+1, leafMax)
	Get(&tr, Hash("8"), "8").val++
	expect(2*n+1, 1)
	InvalidateSize(&tr, Hash("8"))
	expect(2*n+2, leafMax)
}
