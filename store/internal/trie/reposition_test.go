package trie

import (
	"reflect"
	"strconv"
	"testing"
)

func TestRepositionBuildsWhatPutDoes(t *testing.T) {
	for _, size := range []int{0, 1, leafMax, leafMax + 1, 20000} {
		for _, mask := range []uint64{0, 7, 1<<38 - 1, 1<<PositionBits - 1} {
			position := func(name string) uint64 { return Hash("new"+name) & mask }
			old, want := Wide[record](), Wide[record]()
			for i := range size {
				r := record{label: strconv.Itoa(i), val: i}
				Put(&old, Hash(r.label), r.label, r)
				Put(&want, position(r.label), r.label, r)
			}
			if got := Reposition(&old, position, func(r *record) record { return *r }); !reflect.DeepEqual(got, want) {
				t.Errorf("%d items, mask %x: the tries differ", size, mask)
			}
		}
	}
}
