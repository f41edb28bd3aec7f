package commands_test

import (
	"fmt"
	"slices"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/internal/enginetest"
	"coordd/resp"
	"coordd/store"
)

func TestViewsThatShareTheLockHaveBudgetsOfTheirOwn(t *testing.T) {
	table := commands.NewTable(commands.DataGroups()...)
	e := commands.NewEngine(table, store.New(enginetest.Slot))
	e.LimitViews(func() int { return 1000 })
	enginetest.Apply(e, 1, "SET k v")
	exists := table.Lookup("exists")
	spend := &core.Spec{Name: "spend", Flags: core.Read | core.Fast, Data: func(tx *store.Tx, args []string) resp.Reply {
		tx.Cost().Replies += 600
		return resp.Int(int64(tx.Cost().Budget - tx.Cost().Replies))
	}}
	views := e.Views(0, 0)
	for range 2 {
		if left := views.Run(0, spend, []string{"spend"}).Int; left != 400 {
			t.Errorf("%d bytes of the budget are left, want 400", left)
		}
	}
	views.Unlock()
	enginetest.Apply(e, 2, "DEL k")
	defer views.Unlock()
	if got := views.Run(0, exists, []string{"exists", "k"}); got.Int != 0 {
		t.Errorf("after Unlock and DEL, EXISTS is %d", got.Int)
	}
}

func TestScanSlotSeesOneSlotOfOneDatabase(t *testing.T) {
	slotOf := func(key string) uint16 { return uint16(key[0] - 'a') }
	e := commands.NewEngine(commands.NewTable(commands.DataGroups()...), store.New(slotOf))
	set := func(db int, args ...string) []byte {
		return core.EncodeCommand(nil, db, append([]string{"SET"}, args...))
	}
	var cmds [][]byte
	for i := range 5 {
		cmds = append(cmds, set(0, fmt.Sprint("a", i), "v"), set(0, fmt.Sprint("b", i), "v"))
	}
	cmds = append(cmds, set(1, "a-other", "v"), set(0, "a-due", "v", "PXAT", "1500"))
	e.Apply(1, 1000, cmds)
	e.Apply(2, 2000, nil) // the last one is due now

	keys := func(db int, slot uint16, limit int) (found []string) {
		e.Inspect(0, func(tx *store.Tx) {
			tx.On(db).ScanSlots(slot, slot, 0, limit, func(key string, _ store.Type) { found = append(found, key) })
		})
		slices.Sort(found)
		return found
	}
	if got := keys(0, 0, 100); !slices.Equal(got, []string{"a0", "a1", "a2", "a3", "a4"}) {
		t.Errorf("slot 0: %q", got)
	}
	if got := keys(1, 0, 100); !slices.Equal(got, []string{"a-other"}) {
		t.Errorf("slot 0 of database 1: %q", got)
	}
	if got := keys(0, 1, 2); len(got) != 2 {
		t.Errorf("two keys of slot 1: %q", got)
	}
	if got := keys(0, 2, 100); got != nil {
		t.Errorf("an empty slot: %q", got)
	}
}
