package session

import (
	"slices"
	"strings"
	"testing"

	"coordd/frontend/session/internal/stats"
	"coordd/internal/testing/short"
)

func TestCrossSlotCounts(t *testing.T) {
	r := newRig(t, 1)
	r.keepCrossSlot()
	r.serve("SET a b\nMGET a b\nDEL a b\nDBSIZE\nMSET {a}1 x {a}2 y\nSORT a BY {a}*\nXREAD STREAMS a 0\nLMPOP 9 a b LEFT\nMULTI\nINCR a\nPING\nGET a\nEXEC")
	if got := r.handler.CrossSlot(); got != nil {
		t.Fatalf("safe commands were counted: %v", got)
	}
	r.serve("MSET a 1 {a}2 1 b 1\nMSET c 1 d 1\nBLPOP a b 0\nLMPOP 2 a b LEFT\nSORT_RO a BY w*\nXREAD COUNT 1 STREAMS a b 0 0\n" +
		"FENCE a 1 SET b 1\nMULTI\nDBSIZE\nEXEC\nWATCH a\nMULTI\nGET b\nEXEC\nMULTI\nDEL a b\nEXEC")
	ab := [2]string{"a", "b"}
	want := []CrossSlotCount{
		{Command: "blpop", Count: 1, Keys: ab}, {Command: "exec", Count: 3, Keys: ab}, {Command: "fence", Count: 1, Keys: ab}, {Command: "lmpop", Count: 1, Keys: ab}, {Command: "mset", Count: 2, Keys: ab},
		{Command: "sort_ro", Count: 1, Keys: [2]string{"a", "w*"}}, {Command: "xread", Count: 1, Keys: ab},
	}
	if got := r.handler.CrossSlot(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAllocationsOfCrossSlotCounts(t *testing.T) {
	short.Skip(t)
	r := newRig(t, 1)
	for _, command := range []string{"MSET a 1 b 1", "LMPOP 2 a b LEFT", "XREADGROUP GROUP g c STREAMS a >", "FENCE a 1 SET b 1"} {
		args := strings.Fields(command)
		if n := testing.AllocsPerRun(100, func() { r.handler.crossSlot.Command(r.node.Table.Lookup(args[0]), args, true) }); n > 0 {
			t.Errorf("%s: %v allocations", command, n)
		}
	}
}

func TestCrossSlotCountsOnlyStrictConnections(t *testing.T) {
	table := newRig(t, 1).node.Table
	counts := stats.NewCrossSlot(table)
	counts.Command(table.Lookup("mset"), strings.Fields("MSET a 1 b 1"), false)
	counts.Command(table.Lookup("rename"), strings.Fields("RENAME a b"), true)
	want := []CrossSlotCount{{Command: "rename", Count: 1, Keys: [2]string{"a", "b"}}}
	if got := counts.Counts(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
