package store

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// taggedItems have values and tags on both sides of each limit of a record or a block.
var taggedItems = rapid.Custom(func(t *rapid.T) Item {
	values := []string{"", "7", "a", "\x80\x00", strings.Repeat("v", 64), strings.Repeat("v", 256), strings.Repeat("v", 257)}
	tags := []string{"", "", "t", "\x80\x00", strings.Repeat("t", 127), strings.Repeat("t", 128), strings.Repeat("t", 512)}
	return Item{Value: rapid.SampledFrom(values).Draw(t, "value"), Tag: rapid.SampledFrom(tags).Draw(t, "tag")}
})

// editTagged makes one kind of edit to a list and to its model.
func editTagged(t *rapid.T, l *List, model []Item) []Item {
	at := rapid.IntRange(0, len(model)).Draw(t, "at")
	switch edit := rapid.IntRange(0, 5).Draw(t, "edit"); {
	case edit < 2 || at == len(model):
		item := taggedItems.Draw(t, "item")
		for range rapid.SampledFrom([]int{1, 3, 300}).Draw(t, "count") {
			l.InsertItem(at, item)
			model = slices.Insert(model, at, item)
		}
	case edit == 2:
		l.Remove(at)
		model = slices.Delete(model, at, at+1)
	case edit == 3:
		model[at] = Item{Value: taggedItems.Draw(t, "item").Value}
		l.Set(at, model[at].Value)
	case edit == 4:
		to := rapid.IntRange(at, len(model)).Draw(t, "to")
		l.Trim(at, to)
		model = model[at:to]
	default:
		l.RemoveEach([]int{at})
		model = slices.Delete(model, at, at+1)
	}
	return model
}

func checkTagged(t *rapid.T, tx *Tx, model []Item) {
	l, _ := tx.List("k")
	var items, backward []Item
	l.RangeItems(0, l.Len(), func(item Item) bool { items = append(items, item); return true })
	l.RangeBack(0, l.Len(), func(v string) bool {
		backward = append(backward, Item{Value: v, Tag: l.TagAt(l.Len() - 1 - len(backward))})
		return true
	})
	slices.Reverse(backward)
	if !slices.Equal(items, model) || !slices.Equal(backward, model) {
		t.Fatalf("the list has %q, and backward %q; want %q", items, backward, model)
	}
	if want := slices.ContainsFunc(model, func(item Item) bool { return item.Tag != "" }); l.HasTags() != want {
		t.Fatalf("HasTags is not %v", want)
	}
	i := 0
	l.Compare("a", false, func(equal bool) bool {
		if equal != (model[i].Value == "a") {
			t.Fatalf("element %d, %q, compares as %v", i, model[i], equal)
		}
		i++
		return true
	})
}

// After each edit the list is restored from a snapshot, which gives it another form.
func TestTagsStayWithTheirElements(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, index := New(testSlot), uint64(1)
		var model []Item
		for range 12 {
			index++
			tx := s.Begin(index, 1)
			l, _ := tx.MakeList("k")
			model = editTagged(t, l, model)
			tx.Done()
			checkTagged(t, tx, model)

			var snapshot bytes.Buffer
			frozen := s.Freeze()
			if _, err := frozen.WriteTo(&snapshot); err != nil {
				t.Fatal(err)
			}
			restored := New(testSlot)
			if _, err := restored.ReadFrom(&snapshot); err != nil {
				t.Fatal(err)
			}
			copied := restored.Begin(index+1, 1)
			checkTagged(t, copied, model)
			if got, want := copied.Memory("k", 5), tx.Memory("k", 5); got != want {
				t.Fatalf("the restored list takes %d bytes, and the original %d", got, want)
			}
			if rapid.Bool().Draw(t, "goes on restored") {
				s = restored
				index++
			}
		}
	})
}
