package commands_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/internal/enginetest"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

func TestUnchangedSince(t *testing.T) {
	moved := core.Spec{Name: "moved", Arity: 1, Flags: core.Write, Since: "coordd", Summary: "Gains slots.", Data: func(tx *store.Tx, _ []string) resp.Reply {
		tx.Emit(commands.SlotsChanged{})
		return resp.OK
	}}
	table := commands.NewTable(append(commands.DataGroups(), core.Group{Name: "test", Specs: []core.Spec{moved}})...)
	for _, c := range []struct {
		write, read string
		unchanged   bool
	}{
		{"SET other 1", "GET k", true},
		{"SET other 1", "MGET k other", false},
		{"SET other 1", "GET brief", false},
		{"SET other 1", "XPENDING s g", true},
		{"SET other 1", "QUEUEINFO q", true},
		{"SET other 1", "LOCKINFO l", true},
		{"SET other 1", "PICKINFO pool", true},
		{"QUEUEPAUSE other", "QUEUEINFO q", true},
		{"QUEUEPAUSE q", "QUEUEINFO q", false},
		{"RPUSH {q}:dead x", "QUEUEINFO q", false},
		{"PICK pool", "PICKINFO pool", false},
		{"PICK pool", "SMEMBERS pool", true},
		{"DEL k", "GET k", false},
		{"RENAME k to", "GET to", false},
		{"FLUSHALL", "GET k", false},
		{"SWAPDB 0 1", "GET k", false},
		{"moved", "GET k", false},
		{"restore", "GET k", false},
	} {
		e := commands.NewEngine(table, store.New(ring.SlotOf))
		encode := func(line string) []byte { return core.EncodeCommand(nil, 0, strings.Fields(line)) }
		e.Apply(1, 1000, [][]byte{encode("SET k 1"), encode("SADD pool a b"), encode("SET brief 1 PX 10")})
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

// A read whose reply differs after an entry is never reported as unchanged, whatever state it shows.
func TestEveryChangeOfAReadIsNoted(t *testing.T) {
	table := commands.NewTable(commands.DataGroups()...)
	reads := [][]string{
		{"QUEUEINFO"}, {"LOCKINFO"}, {"PICKINFO", "", "FULL"}, {"PICK", "", "HASH", "x"}, {"XPENDING", "", "x"}, {"XINFO|STREAM", "", "FULL"},
		{"XINFO|GROUPS"}, {"XINFO|CONSUMERS", "", "x"}, {"DUMP"}, {"PEXPIRETIME"},
	}
	var all [][]string
	for _, key := range []string{"list1", "set1", "stream1", "coordination1", "coordination2", fenced} {
		for _, read := range reads {
			all = append(all, slices.Concat(strings.Split(read[0], "|"), []string{key}, read[min(2, len(read)):]))
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		e := commands.NewEngine(table, store.New(enginetest.Slot))
		fillForSharing(e, 3)
		entries := drawEntries(t, table, 1)
		now := entries[0].now
		e.Apply(2, now, nil)
		view := func(args []string) string {
			spec, _ := table.Resolve(args)
			return string(e.View(now, 0, 0, spec, args).Append(nil, resp.Wire))
		}
		before := make([]string, len(all))
		for i, args := range all {
			before[i] = view(args)
		}
		for _, entry := range entries {
			mark := e.ReadMark()
			e.Apply(entry.index+2, now, entry.cmds)
			for i, args := range all {
				spec, _ := table.Resolve(args)
				after := view(args)
				if after != before[i] && e.UnchangedSince(mark, spec, args) {
					t.Fatalf("%q went from %q to %q unnoticed, by\n%s", args, before[i], after, entry.text)
				}
				before[i] = after
			}
		}
	})
}
