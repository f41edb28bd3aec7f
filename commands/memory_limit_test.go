package commands_test

import (
	"fmt"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/datatype/keyspace"
	"coordd/commands/internal/datatype/strs"
	"coordd/commands/internal/enginetest"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// grown are commands of tests: one tells by how much its entry has made the data grow,
// and the other makes that as much as an entry may.
func grown() core.Group {
	tells := func(tx *store.Tx, _ []string) resp.Reply { return resp.Int(int64(tx.Grown(0))) }
	swells := func(tx *store.Tx, _ []string) resp.Reply { return resp.Int(int64(tx.Grown(core.MaxEntryGrowth + 1))) }
	return core.Group{Name: "test", Specs: []core.Spec{
		row("grown", func(s *core.Spec) { s.Flags, s.Data = core.Write|core.DenyOOM|core.AllShards, tells }),
		row("swell", func(s *core.Spec) { s.Flags, s.Data = core.Write, swells }),
	}}
}

// Once an entry has made enough, what may grow is refused, on its own, behind FENCE
// and in a transaction. The next entry is as any.
func TestAnEntryThatHasGrown(t *testing.T) {
	e := commands.NewEngine(commands.NewTable(strs.Group, keyspace.GenericGroup, commands.Coordination, grown()), store.New(enginetest.Slot))
	enginetest.Apply(e, 1, "LOCK f me 60000")
	work := commands.Transaction{Calls: []commands.Call{{Args: []string{"APPEND", "a", "2"}}, {Args: []string{"GET", "a"}}}}
	oom := "-" + errs.OOM.Str + "\r\n"
	for _, c := range []struct{ command, behind, alone string }{
		{"SET a 1", oom, "+OK\r\n"},
		{"GET a", "$1\r\n1\r\n", "$1\r\n1\r\n"},
		{"FENCE f 1 APPEND a 2", oom, ":2\r\n"},
		{"DEL a", ":1\r\n", ":0\r\n"},
		{"GROWN", ":1073741825\r\n", ":0\r\n"}, // all groups carry it out
		{strings.Join(work.Encode(false), " "), "*2\r\n" + oom + "$-1\r\n", "*2\r\n:1\r\n$1\r\n2\r\n"},
	} {
		if got := enginetest.Apply(e, 1, "SWELL", c.command)[1]; got != c.behind {
			t.Errorf("%s in an entry that has grown: %q, want %q", c.command, got, c.behind)
		}
		if got := enginetest.Apply(e, 2, c.command)[0]; got != c.alone {
			t.Errorf("%s alone: %q, want %q", c.command, got, c.alone)
		}
	}
}

// The patterns of SORT can ask for one value any number of times.
func TestSortMakesNoMoreThanFitsAtVersion3(t *testing.T) {
	e := enginetest.NewEngine()
	e.SetFeatureVersion(features.V3)
	enginetest.Apply(e, 1, "RPUSH l 1 2", "SET b1 "+strings.Repeat("v", 1<<20))
	got := enginetest.Apply(e, 2, "SORT l BY nosort"+strings.Repeat(" GET b*", 1024)+" STORE d", "EXISTS d")
	if got[0] != "-"+errs.OOM.Str+"\r\n" || got[1] != ":0\r\n" {
		t.Errorf("1 GB stored: %.80q, EXISTS %q", got[0], got[1])
	}
	enginetest.Apply(e, 3, "RPUSH l"+strings.Repeat(" x", 4094))
	if got := enginetest.Apply(e, 4, "SORT l BY nosort"+strings.Repeat(" GET x*", 4097)); got[0] != "-"+errs.SortValues.Str+"\r\n" {
		t.Errorf("4097 patterns for 4096 elements: %.80q", got[0])
	}
}

// What is made without having been sent counts; what only moves or goes does not.
func TestWhatMakesAnEntryGrow(t *testing.T) {
	e := commands.NewEngine(commands.NewTable(append(commands.DataGroups(), grown())...), store.New(enginetest.Slot))
	m := strings.Repeat("m", 1000)
	enginetest.Apply(e, 1, "SADD s "+m, "ZADD z 1 "+m, "GEOADD g 1 1 "+m, "RPUSH l 1", "SET 1000 "+m, "SETRANGE v 999 x", "SET short x", "SADD other x")
	for _, c := range []struct {
		command string
		grows   bool // by the length of m and a little, or just a little
	}{
		{"SETBIT k 7999 1", true},
		{"SETBIT v 7999 0", false},
		{"SETRANGE k 999 x", true},
		{"BITFIELD k SET u8 7992 1", true},
		{"BITOP NOT k v", true},
		{"BITOP NOT v short", false},
		{"COPY 1000 k", true},
		{"SUNIONSTORE k s", true},
		{"ZUNIONSTORE k 1 z", true},
		{"ZRANGESTORE k z 0 -1", true},
		{"GEOSEARCHSTORE k g FROMLONLAT 1 1 BYBOX 1 1 km", true},
		{"SORT l BY nosort GET *000 STORE k", true},
		{"RENAME 1000 1001", false},
		{"SMOVE s other " + m, false},
	} {
		got := enginetest.Apply(e, 2, c.command, "GROWN")
		var by int
		if _, err := fmt.Sscanf(got[1], ":%d", &by); err != nil {
			t.Fatal(err)
		}
		if by/100 != 10*int(handler.OneOrZero(c.grows).Int) {
			t.Errorf("%.40s answers %q, and its entry has grown by %d", c.command, got[0], by)
		}
		enginetest.Apply(e, 3, "DEL k")
	}
}
