package glob_test

import (
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/glob"
	"coordd/commands/internal/enginetest"
	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/store"
)

// A pattern that fits a long name nearly everywhere ends in an error. Others of the same
// entry go on if they are quick.
func TestAPatternThatTakesTooLong(t *testing.T) {
	short.Skip(t)
	// SPEND uses most of the entry's budget at once, and leaves enough for the hard command below.
	spend := core.Spec{Name: "spend", Since: "1.0.0", Summary: "Spends.", Arity: 1, Flags: core.Write, Data: func(tx *store.Tx, _ []string) resp.Reply {
		tx.Toil().Beyond += glob.MaxExtraSteps - 1<<20
		return resp.Bulk("spent")
	}}
	groups := append(commands.DataGroups(), core.Group{Name: "test", Specs: []core.Spec{spend}})
	e := commands.NewEngine(commands.NewTable(groups...), store.New(enginetest.Slot))
	long, pattern := strings.Repeat("a", 60_000), "*"+strings.Repeat("a", 30_000)+"b"
	enginetest.Apply(e, 1, "SADD s "+long, "HSET h "+long+" v", "ZADD z 1 "+long, "SET "+long+" v", "SADD few member "+long[:1000])
	hard := "SSCAN few 0 MATCH *" + long[:500] + "b"
	refused := "-" + glob.ErrLongMatch.Str + "\r\n"
	first := "EXISTS s" // the first command has the whole budget
	for _, command := range []string{"SSCAN s 0 MATCH ", "HSCAN h 0 MATCH ", "ZSCAN z 0 MATCH ", "KEYS ", "SCAN 0 COUNT 100 MATCH "} {
		got := enginetest.Apply(e, 2, first, command+pattern, "SSCAN few 0 MATCH m*[a-z]er", hard)[1:]
		first = "SPEND"
		if got[0] != refused || !strings.Contains(got[1], "member") || got[2] != refused {
			t.Errorf("%.20s answers %.80q, and then %q", command, got[0], got[1:])
		}
	}
	if got := enginetest.Apply(e, 3, "SPEND", hard); got[1] == refused {
		t.Error("what is not too much by itself is refused in the next entry")
	}
}
