package commands_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/enginetest"
	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/store"
)

func transactionOf(readOnly bool, lines ...string) string {
	var work commands.Transaction
	for _, line := range lines {
		work.Calls = append(work.Calls, commands.Call{Args: strings.Fields(line)})
	}
	return strings.Join(work.Encode(readOnly), " ")
}

func lowerSteps(e *commands.Engine) *commands.Engine {
	enginetest.Apply(e, 1, strings.Join(core.RequestLimits{Steps: 20_000_000, Budget: testBudget}.Command(), " "))
	return e
}

func TestRefusedRequestLeavesNoTrace(t *testing.T) {
	writes := []string{"INCR n", "PEXPIRE set 5", "RENAME set renamed", "COPY big copy", "LOCK l me 1000", "RESERVE list w PX 9"}
	for want, tail := range map[string][]string{
		"-ERR the": slices.Repeat([]string{"LPOS list x"}, 10),
		"-OOM the": slices.Repeat([]string{"GET big"}, 30),
	} {
		fast := core.BatchHeader{Class: core.FastBatch}
		refused := batchOf(fast, transactionOf(false, slices.Concat(writes, tail)...))
		run := func(middle []byte) (replies []string, state string) {
			e, effects := lowerSteps(batchEngine()), &enginetest.Recorder{}
			e.Listen(enginetest.AllClasses)
			e.Observe(effects.Record)
			applyBatches(e, batchOf(fast, "LTRIM list 1 -1")) // applied again when the journal returns to its savepoint
			replies = applyBatches(e, batchOf(fast, "INCR n"), middle, batchOf(fast, "INCR n"), middle)
			return replies, fmt.Sprint(e.Hash(), e.NextDeadline(), effects)
		}
		replies, got := run(refused)
		if _, without := run(batchOf(fast, "EXISTS n")); got != without || !slices.Equal(replies, []string{"0 :1", "0 " + want, "0 :2", "0 " + want}) {
			t.Errorf("replies %q, state\n%s, want\n%s", replies, got, without)
		}
	}
}

func TestLimitsStopAHandlerThatChecksNothing(t *testing.T) {
	for want, loop := range map[string]func(*store.List){
		errs.OverBudget.Str:  func(l *store.List) { l.PushBack(strings.Repeat("x", 1000)) },
		errs.TooMuchWork.Str: func(l *store.List) { l.PushBack("x"); l.PopBack() },
	} {
		careless := row("careless", func(s *core.Spec) {
			s.Arity, s.Flags = 2, core.Write
			s.Data = func(tx *store.Tx, args []string) resp.Reply {
				l, _ := tx.MakeList(args[1])
				for range 100_000 {
					loop(l)
				}
				return resp.OK
			}
		})
		table := commands.NewTable(append(commands.DataGroups(), core.Group{Name: "test", Specs: []core.Spec{careless}})...)
		got := enginetest.Apply(lowerSteps(commands.NewEngine(table, store.New(enginetest.Slot))), 2, "CARELESS k", "EXISTS k")
		if got[0] != "-"+want+"\r\n" || got[1] != ":0\r\n" {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}

func TestSlowReadInAPipelineLeavesTheLog(t *testing.T) {
	if got := applyBatches(batchEngine(), batchOf(core.BatchHeader{}, "INCR n", "LPOS list x", "INCR n")); got[0] != "1 :1" {
		t.Errorf("got %q, want the batch to stop at the read", got)
	}
}

func TestBitPosInAPipelineSearchesAsFarAsItsLimit(t *testing.T) {
	for offset, want := range map[int]string{190_000: "0 :0 :0 :1520001", 210_000: "1 :0 :0"} {
		set := fmt.Sprint("SETBIT bits ", 8*offset+1, " 1")
		if got := applyBatches(batchEngine(), batchOf(core.BatchHeader{}, "SETBIT bits 4000000 0", set, "BITPOS bits 1")); got[0] != want {
			t.Errorf("with a bit in byte %d: got %q, want %q", offset, got, want)
		}
	}
}

// The read applies an entry from inside an iterator, which would deadlock if it still held the lock.
func TestSlowReadLetsWritesPassAndKeepsItsState(t *testing.T) {
	l := enginetest.NewLog(t)
	enginetest.Apply(l.Engine, 1, "RPUSH list"+strings.Repeat(" 1", 100_000), "HSET compact f old", "SET s old PX 500", "SADD pool old", "PICK pool", "SET moved old", "MOVE moved 1")
	slow := row("slow", func(s *core.Spec) {
		s.Flags = core.Read
		s.Data = func(tx *store.Tx, _ []string) resp.Reply {
			list, _ := tx.List("list")
			hash, _ := tx.Hash("compact")
			other, ones, applied := tx.On(1), 0, false
			list.Range(0, list.Len(), func(v string) bool {
				if ones += strings.Count(v, "1"); tx.View().Detached() && !applied {
					applied = true
					enginetest.Apply(l.Engine, 2, "RPOP list", "RPUSH list 2", "HINCRBY compact f2 1", "HSET compact f new", "SADD pool new", "SREM pool old", "SWAPDB 1 2")
				}
				return true
			})
			field, _ := hash.Get("f")
			text, _, _ := tx.Get("s")
			moved, _, _ := other.Get("moved")
			return resp.Simple(fmt.Sprintln(applied, ones, field, text, moved, l.Engine.Table().Run(tx, []string{"PICK", "pool", "HASH", "x"}).Str))
		}
	})
	if got := l.Engine.View(0, 0, 0, &slow, []string{"slow", "list"}).Str; got != "true 100000 old old old old\n" {
		t.Errorf("the read saw %q", got)
	}
	if got := enginetest.Apply(l.Engine, 3, "HGET compact f")[0]; got != "$3\r\nnew\r\n" {
		t.Errorf("afterwards: %q", got)
	}
}

// A node with maxmemory 256mb must serve these on a million elements. The test scales all by a twentieth.
func TestDefaultLimitsAdmitOrdinaryCommands(t *testing.T) {
	short.Skip(t)
	const scale = 20
	e := enginetest.NewEngine()
	var numbers, pairs strings.Builder
	var entries []string
	for i := range 1_000_000 / scale {
		n := " " + strconv.Itoa(1_000_000+i)
		numbers.WriteString(n)
		pairs.WriteString(n + n)
		entries = append(entries, "XADD x"+n+" field"+n)
	}
	enginetest.Apply(e, 1, append(entries, "RPUSH l"+numbers.String(), "SADD s"+numbers.String(), "ZADD z"+pairs.String(), "HSET h"+pairs.String(), "MSET"+pairs.String())...)
	limits := core.RequestLimits{Steps: core.DefaultMaxSteps / scale, Budget: 64 << 20 / scale}
	enginetest.Apply(e, 1, strings.Join(limits.Command(), " "))
	for _, line := range []string{
		"KEYS *", "KEYS 1*", "SCAN 0 COUNT 1000000", "LRANGE l 0 -1", "SMEMBERS s", "HGETALL h", "ZRANGE z 0 -1 WITHSCORES", "XRANGE x - +", "SORT_RO l", "SORT l",
		"SORT s ALPHA", "SORT l STORE d", "SUNIONSTORE d s s", "ZUNIONSTORE d 1 z", "ZINTERCARD 2 z z", "COPY h d REPLACE", "DUMP z", "LREM l 0 x",
		transactionOf(false, "LRANGE l 0 -1", "DEL l"), "ZREMRANGEBYRANK z 0 -1", "SPOP s 1000000", transactionOf(false, "DEL"+numbers.String()),
	} {
		args, reply := strings.Fields(line), ""
		if spec, _ := e.Table().Resolve(args); spec != nil && spec.Flags&core.Read != 0 {
			views := e.Views(0, 0)
			views.EncodeFor(resp.RESP2)
			reply = string(views.Run(0, spec, args).Append(nil, resp.RESP2))
		} else {
			batch := core.EncodeCommand(core.BatchHeader{Budget: limits.Budget}.Append(nil), 0, args)
			_, replies := core.CutBatchReplies(nil, e.Apply(2, 2, [][]byte{batch})[0])
			reply = string(replies[0])
		}
		if reply[0] == '-' {
			t.Errorf("%.40s: %s", line, reply)
		}
	}
}
