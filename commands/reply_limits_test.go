package commands_test

import (
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/datatype/keyspace"
	"coordd/commands/internal/datatype/lists"
	"coordd/commands/internal/datatype/strs"
	"coordd/commands/internal/enginetest"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// crowd is a command after which the replies of an entry are many.
func crowd() core.Spec {
	return row("crowd", func(s *core.Spec) {
		s.Arity, s.Flags, s.Keys = 1, core.Write, core.Keys{}
		s.Data = func(tx *store.Tx, _ []string) resp.Reply {
			tx.Answered(core.MaxEntryReplyBytes)
			return resp.OK
		}
	})
}

// Behind many replies, what only writes is carried out, and nothing else is: not on
// its own, nor in a transaction, nor with words before it. The next entry is as any.
func TestAnEntryWithManyReplies(t *testing.T) {
	e := commands.NewEngine(commands.NewTable(strs.Group, commands.Coordination, lists.Group, keyspace.ServerGroup, core.Group{Name: "test", Specs: []core.Spec{crowd()}}), store.New(enginetest.Slot))
	work := commands.Transaction{Calls: []commands.Call{{Args: []string{"SET", "a", "2"}}, {Args: []string{"GET", "a"}}}}
	enginetest.Apply(e, 1, "LOCK f x 60000") // with token 1
	tooMuch := "-" + errs.ManyReplies.Str + "\r\n"
	for _, c := range []struct{ command, crowded, alone string }{
		{"SET a 1", "+OK\r\n", "+OK\r\n"},
		{"GET a", tooMuch, "$1\r\n1\r\n"},
		{"SET a 2 GET", tooMuch, "$1\r\n1\r\n"},
		{"RPUSH l x", ":1\r\n", ":2\r\n"},
		{"LPOP l", tooMuch, "$1\r\nx\r\n"},
		{"FENCE f 1 LPOP l", tooMuch, "$1\r\nx\r\n"},
		{commands.FullName + " GET a", tooMuch, "$1\r\n2\r\n"},
		{strings.Join(work.Encode(false), " "), "*2\r\n+OK\r\n" + tooMuch, "*2\r\n+OK\r\n$1\r\n2\r\n"},
		{"SWAPDB 0 1", "+OK\r\n", "+OK\r\n"},
	} {
		if got := enginetest.Apply(e, 1, "CROWD", c.command)[1]; got != c.crowded {
			t.Errorf("%s behind many replies: %q, want %q", c.command, got, c.crowded)
		}
		if got := enginetest.Apply(e, 2, c.command)[0]; got != c.alone {
			t.Errorf("%s alone: %q, want %q", c.command, got, c.alone)
		}
	}
}

// A reply that is too large is never encoded. In a transaction each command is told
// what became of it, whether or not there is room for all they answer. Nobody else
// answers for a view.
func TestRepliesTooLargeAtVersion3(t *testing.T) {
	e := enginetest.NewEngine()
	e.SetFeatureVersion(features.V3)
	enginetest.Apply(e, 1, "SET k "+strings.Repeat("v", 1<<20))
	keys := func(n int) []string { return strings.Fields("MGET" + strings.Repeat(" k", n)) }
	read := func(calls ...int) string {
		work := commands.Transaction{Calls: []commands.Call{{Args: []string{"APPEND", "carried", "x"}}}}
		for _, n := range calls {
			work.Calls = append(work.Calls, commands.Call{Args: keys(n)})
		}
		work.Calls = append(work.Calls, commands.Call{Args: []string{"GET", "carried"}})
		return strings.Join(work.Encode(false), " ")
	}
	tooLarge := "-" + errs.LargeReply.Str + "\r\n"
	got := enginetest.Apply(e, 2, strings.Join(keys(1024), " "), read(1024))
	got = append(got, enginetest.Apply(e, 3, read(50, 1000))...)
	for i, want := range []struct{ begins, ends string }{
		{"", tooLarge},
		{"*3\r\n:1\r\n", tooLarge + "$1\r\nx\r\n"},
		{"*4\r\n:2\r\n*50\r\n", "v\r\n" + tooLarge + "-" + errs.ManyReplies.Str + "\r\n"},
	} {
		if !strings.HasPrefix(got[i], want.begins) || !strings.HasSuffix(got[i], want.ends) {
			t.Errorf("reply %d has %d bytes, begins %.40q and ends %q", i, len(got[i]), got[i], got[i][max(0, len(got[i])-300):])
		}
	}
	work := commands.Transaction{Calls: []commands.Call{{Args: keys(1024)}}}
	view := e.View(0, 0, 0, e.Table().Lookup(commands.ViewName), work.Encode(true))
	if len(view.Elems) != 1 || len(view.Elems[0].Elems) != 1024 {
		t.Error("a view was cut short")
	}
}
