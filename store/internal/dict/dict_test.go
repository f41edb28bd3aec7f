package dict

import (
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"unsafe"
)

func contents(d *Dict[int]) map[string]int {
	all := map[string]int{}
	Each(d, func(key string, v int) bool { all[key] = v; return true })
	return all
}

// edit applies the same random changes to d and model.
func edit(t *testing.T, rng *rand.Rand, d *Dict[int], model map[string]int) {
	for range rng.IntN(300) {
		key, v := strconv.Itoa(rng.IntN(600)), rng.IntN(3)
		old, want := model[key]
		if got, ok := Get(d, key); got != old || ok != want {
			t.Fatalf("Get(%s) = %d, %v, want %d, %v", key, got, ok, old, want)
		}
		var existed bool
		switch rng.IntN(4) {
		case 0:
			existed, model[key] = !Set(d, key, v), v
		case 1:
			existed, model[key] = !SetNoCopy(d, key, v), v
		case 2:
			existed = Delete(d, key)
			delete(model, key)
		case 3:
			if p := Ref(d, key); p != nil {
				existed, p.Value, model[key] = true, v, v
			}
		}
		if existed != want {
			t.Fatalf("%s existed: %v, want %v", key, existed, want)
		}
	}
}

func TestAgainstMap(t *testing.T) {
	var d Dict[int]
	model, rng := map[string]int{}, rand.New(rand.NewPCG(1, 2))
	for range 100 {
		clone, before := Clone(&d), maps.Clone(model)
		edit(t, rng, &d, model)
		if Len(&d) != len(model) || !maps.Equal(contents(&d), model) || !maps.Equal(contents(&clone), before) {
			t.Fatal("the map or its clone differs from the model")
		}
		Diff(&clone, &d, func(key string, v int, present bool) {
			if old, ok := before[key]; old == v && ok == present {
				t.Fatalf("Diff reports the unchanged key %s", key)
			}
			before[key] = v
			if !present {
				delete(before, key)
			}
		})
		if !maps.Equal(before, model) {
			t.Fatal("Diff missed a change")
		}
	}
}

func TestScanFollowsRanks(t *testing.T) {
	var d Dict[int]
	for i := range 500 {
		Set(&d, strconv.Itoa(i), i)
	}
	rank := 0
	visit := func(key string, v int) {
		if want := *At(&d, rank); want != (Pair[int]{v, key}) {
			t.Fatalf("rank %d: scanned %s, want %v", rank, key, want)
		}
		rank++
	}
	for cursor := Scan(&d, 0, 7, visit); cursor != 0; {
		cursor = Scan(&d, cursor, 7, visit)
	}
	if rank != 500 {
		t.Fatalf("scanned %d keys of 500", rank)
	}
}

func TestSetCopiesTheKey(t *testing.T) {
	var d Dict[int]
	buf := []byte("key")
	Set(&d, unsafe.String(&buf[0], len(buf)), 1)
	clear(buf)
	if _, ok := Get(&d, "key"); !ok {
		t.Fatal("the key changed with the caller's buffer")
	}
}

func TestKeyBytesFollowsEveryEdit(t *testing.T) {
	var d Dict[int]
	long := strings.Repeat("k", 17)
	for _, step := range []struct {
		edit func()
		want int
	}{
		{func() { Set(&d, "a", 1); Set(&d, "a", 2); Set(&d, "b", 1) }, 32},
		{func() { SetNoCopy(&d, long, 1); SetNoCopy(&d, long, 2); Set(&d, "c", 1) }, 80},
		{func() { Delete(&d, "a"); Delete(&d, "a") }, 64},
		{func() { DeleteAll(&d, []string{"b"}) }, 48},
		{func() { DeleteFunc(&d, func(_ string, v int) bool { return v == 2 }) }, 16},
	} {
		step.edit()
		if clone, view := Clone(&d), ReadOnly(&d); KeyBytes(&d) != step.want || KeyBytes(&clone) != step.want || KeyBytes(&view) != step.want {
			t.Fatalf("%d bytes, want %d", KeyBytes(&d), step.want)
		}
	}
}
