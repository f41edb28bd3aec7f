package commands_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/enginetest"
	"coordd/internal/features"
	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/store"
)

const testBudget = 2 << 20

// batchEngine has the keys "big", of 100 KB, and "list", of 200,000 elements. Its command WORK
// uses up the work of an entry.
func batchEngine() *commands.Engine {
	work := row("work", func(s *core.Spec) {
		s.Arity, s.Flags, s.Keys = 1, core.Write, core.Keys{}
		s.Data = func(tx *store.Tx, _ []string) resp.Reply {
			core.Worked(tx, 1, core.EntryWork)
			return resp.OK
		}
	})
	table := commands.NewTable(append(commands.DataGroups(), core.Group{Name: "test", Specs: []core.Spec{work}})...)
	e := commands.NewEngine(table, store.New(enginetest.Slot))
	enginetest.Apply(e, 1, "SETRANGE big 99999 x", "RPUSH list"+strings.Repeat(" 1", 200_000), "RPUSH short"+strings.Repeat(" 1", 60_000), "SADD set a")
	return e
}

func batchOf(h core.BatchHeader, lines ...string) []byte {
	h.Budget = testBudget
	batch := h.Append(nil)
	for _, line := range lines {
		batch = core.EncodeCommand(batch, 0, strings.Fields(line))
	}
	return batch
}

// applyBatches returns the outcome and the start of each reply of each batch.
func applyBatches(e *commands.Engine, batches ...[]byte) (got []string) {
	for _, reply := range e.Apply(2, 2, batches) {
		outcome, replies := core.CutBatchReplies(nil, reply)
		text := fmt.Sprint(outcome)
		for _, r := range replies {
			line, _, _ := strings.Cut(string(r), "\r\n")
			text += " " + line[:min(len(line), 8)]
		}
		got = append(got, text)
	}
	return got
}

func TestApplyStopsAndDefersBatches(t *testing.T) {
	short.Skip(t)
	var slow, fast, renewal, senior core.BatchHeader
	fast.Class, renewal.Class, senior.Deferrals = core.FastBatch, core.RenewalBatch, 1
	grow := func(key string) []byte { return batchOf(fast, "SETRANGE "+key+" 1499999 x", "INCR n") }
	for _, c := range []struct {
		why     string
		batches [][]byte
		want    []string
	}{
		{"small replies", [][]byte{batchOf(fast, "INCR n", "GET n", "INCR n")}, []string{"0 :1 $1 :2"}},
		{"before a large read", [][]byte{batchOf(fast, "INCR n", "GET big", "INCR n"), batchOf(fast, "INCR n")}, []string{"1 :1", "0 :2"}},
		{"after large replies of writes", [][]byte{batchOf(fast, slices.Repeat([]string{"GETEX big"}, 20)...)}, []string{"0" + strings.Repeat(" $100000", 11)}},
		{"after growth", [][]byte{grow("a")}, []string{"2 :1500000"}},
		{"after work", [][]byte{batchOf(slow, "WORK", "INCR n")}, []string{"0 +OK"}},
		{
			"an entry's work defers only slow batches",
			[][]byte{batchOf(slow, "WORK"), batchOf(slow, "INCR n"), batchOf(fast, "INCR n")}, []string{"0 +OK", "0", "0 :1"},
		},
		{
			"an entry's memory defers all but renewals",
			[][]byte{grow("a"), grow("b"), grow("c"), batchOf(fast, "INCR n"), batchOf(renewal, "LOCK l me 1000")},
			[]string{"2 :1500000", "2 :1500000", "2 :1500000", "0", "0 :1"},
		},
		{
			"but stops them early",
			[][]byte{grow("a"), grow("b"), grow("c"), batchOf(renewal, "LOCK l me 1000", "GETEX big", "GETEX big")},
			[]string{"2 :1500000", "2 :1500000", "2 :1500000", "0 :1 $100000"},
		},
		{"a deferred batch goes first", [][]byte{batchOf(slow, "WORK"), batchOf(senior, "WORK")}, []string{"0", "0 +OK"}},
		{"SORT is work", [][]byte{batchOf(slow, "SORT short LIMIT 0 0 STORE out", "INCR n")}, []string{"0 :0"}},
	} {
		if got := applyBatches(batchEngine(), c.batches...); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.why, got, c.want)
		}
	}
}

func TestCommandsOverTheBudgetChangeNothingAtVersion3(t *testing.T) {
	e := batchEngine()
	e.SetFeatureVersion(features.V3)
	enginetest.Apply(e, 1, "RPUSH names"+strings.Repeat(" ig", 100))
	for _, line := range []string{
		"SETRANGE k 3000000 x", "SETBIT k 24000000 1", "BITFIELD k SET u8 24000000 1", "SORT list STORE k",
		"LPOP list 200000", "LMPOP 1 list LEFT COUNT 200000", "LRANGE list 0 -1", "SRANDMEMBER set -100000",
		"SORT names BY nosort GET b* STORE k",
	} {
		_, replies := core.CutBatchReplies(nil, e.Apply(2, 2, [][]byte{batchOf(core.BatchHeader{}, line)})[0])
		if want := "-" + errs.OverBudget.Str + "\r\n"; len(replies) != 1 || string(replies[0]) != want {
			t.Errorf("%s: %.100q", line, replies)
		}
	}
	if got := enginetest.Apply(e, 3, "EXISTS k", "LLEN list"); fmt.Sprintf("%q", got) != `[":0\r\n" ":200000\r\n"]` {
		t.Errorf("the data has changed: %q", got)
	}
}

func TestAWriteCannotRepeatValuesBeyondTheBudgetAtVersion3(t *testing.T) {
	e, value := batchEngine(), strings.Repeat("v", 100_000)
	e.SetFeatureVersion(features.V3)
	enginetest.Apply(e, 1, "RPUSH names"+strings.Repeat(" ig", 100), "HSET h f "+value, "XADD s 1-1 f "+value,
		"XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >", "RPUSH large"+strings.Repeat(" "+value, 100))
	for line, refused := range map[string]bool{
		"SORT names BY nosort GET b*":                                                          true,
		"HGETEX h FIELDS 100" + strings.Repeat(" f", 100):                                      true,
		"XCLAIM s g c 0" + strings.Repeat(" 1-1", 100):                                         true,
		"XREADGROUP GROUP g c STREAMS" + strings.Repeat(" s", 100) + strings.Repeat(" 0", 100): true,
		"HGETEX h FIELDS 2 f f":                                                                false,
		"LPOP large 100":                                                                       false, // the data would be lost
	} {
		_, replies := core.CutBatchReplies(nil, e.Apply(2, 2, [][]byte{batchOf(core.BatchHeader{}, line)})[0])
		if got := string(replies[0]); (got == "-"+errs.RepeatedReply.Str+"\r\n") != refused || !refused && got[0] != '*' {
			t.Errorf("%.30s: %.100q", line, got)
		}
	}
}

func TestBudgetsBelongToOneTransaction(t *testing.T) {
	transaction := func(readOnly bool, lines ...string) []string {
		var work commands.Transaction
		for _, line := range lines {
			work.Calls = append(work.Calls, commands.Call{Args: strings.Fields(line)})
		}
		return work.Encode(readOnly)
	}
	refused := func(reply resp.Reply) (n int) {
		for _, elem := range reply.Elems {
			if elem.Str == errs.OverBudget.Str {
				n++
			}
		}
		return n
	}
	gets := slices.Repeat([]string{"GET big"}, 25)
	grows := []string{"SETRANGE a 1500000 x", "SETRANGE b 1500000 x", "SETRANGE c 1500000 x", "DEL a"}
	for _, c := range []struct {
		lines []string
		want  int
	}{{append(gets, "GETDEL big", "SET k v"), 6}, {grows, 1}} {
		batch := core.EncodeCommand(batchOf(core.BatchHeader{}), 0, transaction(false, c.lines...))
		e := batchEngine()
		e.SetFeatureVersion(features.V3)
		replies := e.Apply(2, 2, [][]byte{batch, batchOf(core.BatchHeader{Class: core.RenewalBatch}, "INCR n")})
		_, own := core.CutBatchReplies(nil, replies[0])
		if reply, _, _ := resp.ParseDeep(own[0]); refused(reply) != c.want || reply.Elems[len(reply.Elems)-1].IsError() {
			t.Errorf("%s: %d commands were refused, want %d and not the last", c.lines[0], refused(reply), c.want)
		}
		if _, other := core.CutBatchReplies(nil, replies[1]); string(other[0]) != ":1\r\n" {
			t.Errorf("%s: the next client got %q", c.lines[0], other[0])
		}
	}

	e := batchEngine()
	e.LimitViews(func() int { return testBudget })
	views, err := e.ViewEncoded(2, 0, [][]byte{
		core.EncodeCommand(nil, 0, transaction(true, slices.Repeat(gets, 4)...)),
		core.EncodeCommand(nil, 0, append([]string{"MGET"}, slices.Repeat([]string{"big"}, 100)...)),
	})
	if err != nil || views[0].Str != errs.OverBudget.Str || views[1].Str != errs.OverBudget.Str {
		t.Errorf("views: %v, transaction %.40q, MGET %.40q", err, views[0].Str, views[1].Str)
	}
}
