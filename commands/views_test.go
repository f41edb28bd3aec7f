package commands_test

import (
	"testing"

	"coordd/commands"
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
	spend := &commands.Spec{Name: "spend", Flags: commands.Read | commands.Fast, Data: func(tx *store.Tx, args []string) resp.Reply {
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
