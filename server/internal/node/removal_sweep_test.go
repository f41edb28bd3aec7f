package node

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/machine"
	"coordd/commands/script"
	"coordd/commands/script/lua"
	"coordd/internal/testing/short"
	"coordd/store"
)

// removals empty a value of each kind. A script is Lua, in which N is the number of elements.
var removals = map[string][]string{
	"list": {"LTRIM k 1 0", "LREM k 0 1", "LREM k -20000 1", "DEL k", "for i = 1, N do redis.call('LPOP', 'k', 2) end"},
	"set":  {"UNLINK k", "for i = 1, N do redis.call('SREM', 'k', i) end", "while redis.call('SPOP', 'k') do end"},
	"hash": {"for i = 1, N do redis.call('HDEL', 'k', i) end", "for i = 1, N do redis.call('HGETDEL', 'k', 'FIELDS', 1, i) end"},
	"zset": {
		"ZREMRANGEBYSCORE k -inf inf", "ZREMRANGEBYRANK k 1 -2", "ZREMRANGEBYLEX k - +",
		"for i = 1, N do redis.call('ZREM', 'k', i) end", "while redis.call('ZPOPMIN', 'k', 100)[1] do end",
	},
	"stream": {
		"XTRIM k MAXLEN 0", "XTRIM k MINID MAX DELREF", "XADD k DELREF MAXLEN 0 * f v", "XGROUP DELCONSUMER k read c", "XGROUP DESTROY k read",
		"for i = 1, N do redis.call('XDEL', 'k', i) end", "for i = 1, N do redis.call('XACK', 'k', 'read', i) end",
	},
	"leases": {"LEASE REVOKE 1"},
	"queue":  {"for i = 1, N do redis.call('UNSCHEDULE', 'k', i) end"},
	"lock":   {"for i = 1, N do redis.call('UNLOCK', 'k', i) end"},
	"keys": {
		"FLUSHDB", "for i = 1, N do redis.call('EXISTS', i); redis.call('TYPE', i); redis.call('DEL', i, i .. ':logs', i .. ':failed') end",
		"local at = '0' repeat local page = redis.call('SCAN', at) at = page[1] for _, k in ipairs(page[2]) do redis.call('UNLINK', k) end until at == '0'",
	},
}

// The limits admit about a thousand elements without the refund. The memory is that of a script's effects.
func TestCostSweepAdmitsEveryRemoval(t *testing.T) {
	short.Skip(t)
	skipLargeValues(t)
	table := machine.Standalone(1).Table()
	for kind, cases := range removals {
		r := newSweepStore(t, table, kind, manyElements)
		setSweepLimits(r)
		r.apply(script.SetLimits(lua.Limits{Steps: sweepSteps, Bytes: sweepBudget})...)
		before := r.store.Hash()
		for _, text := range cases {
			args := replaced(strings.Fields(text), "MAX", "2000000000")
			ways := [][]string{args, inTransaction(args, 1, false), append([]string{"EVAL", "return redis.call(unpack(ARGV))", "0"}, args...)}
			if args[0] == "LEASE" { // which scripts may not call
				ways = ways[:2]
			} else if strings.Contains(text, "redis.call") {
				args = []string{"EVAL", strings.Replace(text, " N ", " "+strconv.Itoa(manyElements.elements)+" ", 1), "0"}
				ways = [][]string{args, inTransaction(args, 1, false)}
			}
			for _, way := range ways {
				r.reset()
				reply, _ := r.run(way, store.Cost{Budget: 1 << 20})
				if len(reply.Elems) == 1 {
					reply = reply.Elems[0]
				}
				if reply.IsError() || r.store.Hash() == before {
					t.Errorf("%s, through %s: removed nothing, and replied %q", text, way[0], reply.Str)
				}
			}
		}
	}
}

// Each round of the script restores the value and runs one case on it. Only the first can be prepaid.
func TestCostSweepEndsEndlessScripts(t *testing.T) {
	short.Skip(t)
	const endless = `redis.pcall('COPY', 'k', 'original') for round = 1, 200 do
		redis.pcall('COPY', 'original', 'k', 'REPLACE')
		redis.pcall(unpack(ARGV))
		redis.pcall('RENAME', 'd', 'a much longer name') redis.call('DEL', 'a much longer name')
	end`
	sweep(t, []shape{{20, 0}}, func(t *testing.T, r *sweepStore, _ shape) func(costCase) {
		r.apply(script.SetLimits(lua.Limits{Steps: sweepSteps / 16, Bytes: core.MaxBudget})...)
		r.start = nil
		return func(c costCase) {
			reply, _ := r.run(append([]string{"EVAL", endless, "0"}, c.args...), store.Cost{Budget: core.MaxBudget})
			if !strings.Contains(reply.Str, commands.ScriptLimitPrefix) {
				t.Errorf("%s: the script has ended with %q", c.text, reply.Str)
			}
		}
	})
}

// creations make the key k from nothing, with as few bytes as they can. So do some of the cost cases.
var creations = []string{
	"APPEND k x", "SETBIT k 1 1", "SETRANGE k 1 x", "BITFIELD k SET u8 0 1", "PFADD k", "PFMERGE k", "SET k v", "RPUSH k 1",
	"SADD k 1", "HSET k 1 v", "ZADD k 1 1", "XADD k 1 f v", "XGROUP CREATE k read 0 MKSTREAM", "LOCK k 1 9", "SCHEDULE k v DELAY 9 ID 1",
}

// sweptWrites returns the cost cases that write, for each kind of value, without the huge ones.
func sweptWrites(t *testing.T, table *commands.Table) map[string][]costCase {
	all := readCases(t, "testdata/cost_cases.txt", 2)
	delete(all, "scripts")
	for kind, cases := range all {
		all[kind] = slices.DeleteFunc(cases, func(c costCase) bool {
			spec, _ := table.Resolve(c.args)
			return spec.Flags&core.Write == 0 || strings.Contains(c.text, "000000")
		})
	}
	return all
}

// refunds runs a transaction, and returns how many of its removals were prepaid.
func (r *sweepStore) refunds(calls ...[]string) int {
	var work commands.Transaction
	for _, args := range calls {
		work.Calls = append(work.Calls, commands.Call{Args: replaced(args, "DUMPED", r.dumped)})
	}
	_, cost := r.run(work.Encode(false), store.Cost{Budget: 16 << 20})
	return cost.Account.Refunds.Removed
}

// This covers the commands that create from a source, such as COPY, RESERVE and XREADGROUP.
func TestCostSweepRefundsEndWithTheOldData(t *testing.T) {
	short.Skip(t)
	skipLargeValues(t)
	const rounds = 8 // exhaust the value
	table := machine.Standalone(1).Table()
	for kind, cases := range sweptWrites(t, table) {
		r := newSweepStore(t, table, kind, shape{2, 0})
		r.apply("COPY", "k", "original")
		r.start = nil
		for _, text := range []string{"DEL d", "COPY original k REPLACE", "RESTORE k 0 DUMPED REPLACE"} {
			cases = append(cases, costCase{text: text, args: strings.Fields(text)})
		}
		for _, create := range cases {
			for _, remove := range cases {
				refundsOf := func(rounds int) int {
					r.reset()
					return r.refunds(slices.Repeat([][]string{create.args, remove.args}, rounds)...)
				}
				if more := refundsOf(2*rounds) - refundsOf(rounds); more > 0 {
					t.Errorf("%s: %s, then %s: later rounds got %d refunds", kind, create.text, remove.text, more)
				}
			}
		}
	}
}

func TestCostSweepRefundsNothingThatTheRequestCreated(t *testing.T) {
	short.Skip(t)
	table := machine.Standalone(1).Table()
	r := newSweepStore(t, table, "keys", shape{})
	writes := map[string][]string{}
	for _, text := range creations {
		writes[text] = strings.Fields(text)
	}
	for _, cases := range sweptWrites(t, table) {
		for _, c := range cases {
			writes[c.text] = c.args
		}
	}
	scripted := func(args []string) []string {
		return append([]string{"EVAL", "redis.pcall(unpack(ARGV))", "0"}, args...)
	}
	pairs := 0
	for first, create := range writes {
		for second, remove := range writes {
			r.reset()
			r.refunds(create)
			if r.refunds(remove) == 0 { // in a request of its own
				continue
			}
			pairs++
			for way, calls := range map[string][][]string{"MULTI": {create, remove}, "scripts": {scripted(create), scripted(remove)}} {
				r.reset()
				if n := r.refunds(calls...); n > 0 {
					t.Errorf("%s, then %s, in %s: %d removals were refunded", first, second, way, n)
				}
			}
		}
	}
	if pairs < len(creations) {
		t.Errorf("only %d pairs create and remove something", pairs)
	}
	t.Logf("%d pairs", pairs)
}

func TestLargeValueCostsOneRefund(t *testing.T) {
	r := newSweepStore(t, machine.Standalone(1).Table(), "list", shape{50, 0})
	write := []string{"EVAL", "redis.call('SET', 'report', string.rep('x', 100000))", "0"}
	if got := r.refunds(write, []string{"LPOP", "k", "100"}); got != 99 {
		t.Errorf("%d of 100 removals were refunded, want 99", got)
	}
}
