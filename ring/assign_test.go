package ring

import (
	"slices"
	"testing"

	"coordd/internal/slots"
)

func TestAssign(t *testing.T) {
	before, err := FromRanges([]Range{{From: 0, To: Slots - 1, Group: 1}})
	if err != nil {
		t.Fatal(err)
	}
	moved := slots.Range(10, 20)
	after := before.Assign(moved, 3)
	if after.Groups() != 3 || after.SlotsOf(3) != moved || after.SlotsOf(2).Len() != 0 || after.SlotsOf(1) != slots.All().Minus(moved) {
		t.Errorf("after Assign: %d groups, %v", after.Groups(), after.Ranges())
	}
	if before.SlotsOf(1) != slots.All() {
		t.Error("Assign changed its receiver")
	}
	if n := after.Assign(moved, 1).Groups(); n != 1 {
		t.Errorf("%d groups after moving the slots back", n)
	}
	if copied, err := FromRanges(after.Ranges()); err != nil || !slices.Equal(copied.Ranges(), after.Ranges()) {
		t.Errorf("FromRanges is not the inverse of Ranges: %v", err)
	}
}

func TestFromRangesRejects(t *testing.T) {
	for name, ranges := range map[string][]Range{
		"empty":      nil,
		"short":      {{To: 5, Group: 1}},
		"long":       {{To: Slots, Group: 1}},
		"gap":        {{To: 5, Group: 1}, {From: 7, To: Slots - 1, Group: 2}},
		"overlap":    {{To: 5, Group: 1}, {From: 5, To: Slots - 1, Group: 2}},
		"group 0":    {{To: Slots - 1}},
		"high group": {{To: Slots - 1, Group: MaxGroups + 1}},
	} {
		if _, err := FromRanges(ranges); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}
