package commands_test

import (
	"bytes"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

func TestUnchangedSince(t *testing.T) {
	moved := commands.Spec{Name: "moved", Arity: 1, Flags: commands.Write, Since: "coordd", Summary: "Gains slots.", Data: func(tx *store.Tx, _ []string) resp.Reply {
		tx.Emit(commands.SlotsChanged{})
		return resp.OK
	}}
	table := commands.NewTable(append(commands.DataGroups(), commands.Group{Name: "test", Specs: []commands.Spec{moved}})...)
	for _, c := range []struct {
		write, read string
		unchanged   bool
	}{
		{"SET other 1", "GET k", true},
		{"SET other 1", "MGET k other", false},
		{"SET other 1", "GET brief", false},
		{"SET other 1", "XPENDING s g", false},
		{"DEL k", "GET k", false},
		{"RENAME k to", "GET to", false},
		{"FLUSHALL", "GET k", false},
		{"SWAPDB 0 1", "GET k", false},
		{"moved", "GET k", false},
		{"restore", "GET k", false},
	} {
		e := commands.NewEngine(table, store.New(ring.SlotOf))
		encode := func(line string) []byte { return commands.EncodeCommand(nil, 0, strings.Fields(line)) }
		e.Apply(1, 1000, [][]byte{encode("SET k 1"), encode("SET brief 1 PX 10")})
		mark, read, snapshot := e.ReadMark(), strings.Fields(c.read), new(bytes.Buffer)
		if c.write != "restore" {
			e.Apply(2, 2000, [][]byte{encode(c.write)})
		} else if _, err := e.Freeze().WriteTo(snapshot); err != nil || e.Restore(snapshot) != nil {
			t.Fatal("the snapshot does not load")
		}
		if got := e.UnchangedSince(mark, table.Lookup(read[0]), read); got != c.unchanged {
			t.Errorf("%s after %s: unchanged is %v", c.read, c.write, got)
		}
	}
}
