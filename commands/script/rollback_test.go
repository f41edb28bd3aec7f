package script_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	. "coordd/commands/script"
	"coordd/frontend/testnode"
	"coordd/internal/features"
	"coordd/internal/testing/short"

	"coordd/resp"
	"coordd/store"
)

// In these, # stands for a small number and % for a larger one.
var writes = []string{
	"set s# %", "set s# % px %", "append s# %", "setrange big# %00 x%", "del s# l#", "pexpire h# %", "persist s#",
	"rpush l# a% b% c%", "lpop l#", "hset h# f% %", "hpexpire h# % fields 1 f%", "sadd p# % m%", "spop p#",
	"zadd z# % m#", "zpopmin z#", "expiremember z# m# % ms", "pick z#", "xadd x# * f %", "xgroup create x# g 0",
	"xreadgroup group g c streams x# >", "lock k# o# %", "unlock k# o#", "fence k# % set s# %", "reserve l# w px %",
	"rename h# h#", "copy z# z# replace", "move s# 1", "swapdb 0 1",
	"hset c% f# %", "lock c% o# %", "rename big# big#", "getex big# px %", "memory usage c%", "pickmark z# m# down px %",
	"zadd z# % " + strings.Repeat("long", 20) + "%", "pick z# least px %", "pick z# hash % bound 120",
	"xadd x# idmp p# m# * f %", "xadd x# idmpauto p * f #", "xcfgset x# idmp-maxsize 1#", "cl.throttle t# 3 7 60",
}

func randomWrite(rng *rand.Rand) string {
	var b strings.Builder
	for _, c := range writes[rng.IntN(len(writes))] {
		switch c {
		case '#':
			fmt.Fprint(&b, rng.IntN(2))
		case '%':
			fmt.Fprint(&b, 1+rng.IntN(900))
		default:
			b.WriteRune(c)
		}
	}
	return b.String()
}

const runArguments = `for i = 2, #ARGV do
	local words = {} for w in ARGV[i]:gmatch('%S+') do words[#words+1] = w end redis.pcall(unpack(words))
end
if ARGV[1] == 'steps' then while true do type(1) end elseif ARGV[1] == 'memory' then string.rep('x', 1e9) end`

// randomCommand returns a command, and the same without the writes that must be undone.
func randomCommand(rng *rand.Rand) (full, reference []string) {
	if rng.IntN(2) == 0 {
		full = strings.Fields(randomWrite(rng))
		return full, full
	}
	ending := []string{"steps", "memory", ""}[min(rng.IntN(8), 2)]
	full = []string{"EVAL", runArguments, "0", ending}
	for range 1 + rng.IntN(6) {
		full = append(full, randomWrite(rng))
	}
	if ending == "" {
		return full, full
	}
	if rng.IntN(4) == 0 {
		full = append(full, "flushall")
	}
	return full, full[:4]
}

// randomEntry returns an entry in the two forms of randomCommand.
func randomEntry(rng *rand.Rand) (entry [2][][]byte) {
	for range 1 + rng.IntN(4) {
		var multi [2]commands.Transaction
		for range 1 + rng.IntN(3) {
			full, reference := randomCommand(rng)
			multi[0].Calls = append(multi[0].Calls, commands.Call{Args: full})
			multi[1].Calls = append(multi[1].Calls, commands.Call{Args: reference})
		}
		for i, m := range multi {
			args := m.Calls[0].Args
			if len(m.Calls) > 1 {
				args = m.Encode(false)
			}
			entry[i] = append(entry[i], core.EncodeCommand(nil, 0, args))
		}
	}
	return entry
}

// recorder describes everything that an engine tells its node.
type recorder struct{ strings.Builder }

func (*recorder) Watching() bool { return true }

func (r *recorder) Changed(_ *store.Tx, touched []store.Touch, _ []any) { fmt.Fprintln(r, touched) }

// restore installs a snapshot of one engine in another.
func restore(t *testing.T, to, from *commands.Engine) {
	t.Helper()
	frozen := from.Freeze()
	defer frozen.Release()
	var snapshot bytes.Buffer
	if _, err := frozen.WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	if err := to.Restore(&snapshot); err != nil {
		t.Fatal(err)
	}
}

func TestScriptOverLimitChangesNothing(t *testing.T) {
	short.Skip(t)
	r := newRig(t)
	r.lower(150_000, 1<<20)
	var seen [2]recorder
	for i, e := range r.Logs[0].Replicas {
		e.Listen(^core.EventClass(0))
		e.SetWatcher(&seen[i])
		e.Observe(func(done *commands.Effects) { fmt.Fprintln(&seen[i], *done) })
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for range 600 {
		r.Logs[0].Index++
		r.Advance(rng.Int64N(100))
		entry := randomEntry(rng)
		if r.Logs[0].Index%41 == 0 {
			restore(t, r.Engine, r.Logs[0].Replicas[1])
		}
		for i, e := range r.Logs[0].Replicas {
			seen[i].Reset()
			if r.Logs[0].Index%17 == 0 {
				e.AdjustClocks(5, int64(r.Logs[0].Index))
			}
			fmt.Fprintf(&seen[i], "%q %d\n", e.Apply(r.Logs[0].Index, r.Now().UnixMilli(), entry[i]), e.NextDeadline())
			if r.Logs[0].Index%10 == 0 { // rarely, because it makes later writes copy as a savepoint does
				fmt.Fprintln(&seen[i], e.Hash())
			}
		}
		if got, want := seen[0].String(), seen[1].String(); got != want {
			t.Fatalf("entry %d: %q\n got %s\nwant %s", r.Logs[0].Index, entry[0], got, want)
		}
	}
}

func TestWhichFailuresAreUndone(t *testing.T) {
	for ending, undone := range map[string]bool{
		"while true do end":                                true,
		"pcall(string.rep, 'x', 1e9)":                      true,
		"redis.call('swell') redis.call('set', 'b', 1)":    true,
		"local t = {} t[1] = t t[2] = t return t":          true,
		"error('mine')":                                    false,
		"redis.call('lpush', 'a', 1)":                      false,
		"local function f() return 1 + f() end return f()": false,
	} {
		r := newRig(t)
		r.lower(1_000_000, 4<<20)
		body := "redis.call('set', 'a', 1) " + ending
		r.do("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() "+body+" end)")
		for _, args := range [][]string{{"EVAL", body, "0"}, {"FCALL", "f", "0"}} {
			reply := r.do(args...)
			if kept := r.do("DEL", "a").Int == 1; kept == undone || strings.Contains(reply.Str, "nothing was changed") != undone {
				t.Errorf("%s of %s: write kept: %t, reply %q", args[0], ending, kept, reply.Str)
			}
		}
	}
}

func TestUndoDoesNotRepeatLogLines(t *testing.T) {
	r := newRig(t)
	r.lower(100_000, 1<<20)
	for _, script := range []string{"redis.log(2, 'first')", "redis.log(2, 'second') redis.call('set', 'a', 1) while true do end"} {
		r.do("EVAL", script, "0")
	}
	if want := []string{"2 first", "2 first", "2 second", "2 second"}; !slices.Equal(r.logged, want) {
		t.Errorf("two engines logged %q, want %q", r.logged, want)
	}
}

func TestVersion1KeepsItsRules(t *testing.T) {
	r := newRig(t)
	for _, e := range r.Logs[0].Replicas {
		e.SetFeatureVersion(features.V1)
	}
	for script, want := range map[string]string{
		"redis.call('set', 'a', 1) string.rep('x', 2e8)":                        "ERR Script takes more memory than a script may script: ",
		"unpack({}, 1, 7991)":                                                   "too many results",
		"redis.call('info', 'server')":                                          TextNotAllowed,
		"redis.call('wait', 0, 0)":                                              TextNotAllowed,
		"redis.call('hset', 'h', 1, 1) redis.call('hscan', 'h', 0, 'novalues')": "syntax error",
	} {
		if got := r.do("EVAL", script, "0"); got.Kind != resp.ErrorKind || !strings.Contains(got.Str, want) {
			t.Errorf("%s: got %q, want %q", script, got.Str, want)
		}
	}
	r.expect("return redis.call('get', 'a')", `"1"`)
}

func TestUndoDoesNotRepeatStatistics(t *testing.T) {
	r := newRig(t)
	r.lower(100_000, 1<<20)
	e := r.Engine
	r.do("SET", "k", "v")
	encode := func(args ...string) []byte { return core.EncodeCommand(nil, 0, args) }
	get, fail := encode("GET", "k"), encode("EVAL", "redis.call('set', 'a', 1) while true do end", "0")
	e.Apply(r.Logs[0].Index+1, r.Now().UnixMilli(), [][]byte{get, encode("EVAL", "", "0")})
	e.Apply(r.Logs[0].Index+2, r.Now().UnixMilli(), [][]byte{get, fail, get, fail, get})
	if got := e.CacheStats().Hits; got != 4 {
		t.Errorf("%d hits, want 4", got)
	}
}

// Apply defers the batches of an entry that has had its share of work.
func TestRefusedScriptsShareAnEntry(t *testing.T) {
	const script = "redis.call('LREM', KEYS[1], 0, 'x') for i = 1, ARGV[1] do end redis.call('GET', 'b')"
	for _, c := range []struct{ feature, loops, removed, want int }{
		{features.V5, 0, 1, 1},
		{features.V6, 0, 1, 50},
		{features.V6, 60_000_000, 1, 1},
		{features.V6, 0, 60_000, 1},
	} {
		r := newRigWith(t, testnode.Config{Groups: 2})
		r.do(append([]string{"RPUSH", "a"}, slices.Repeat([]string{"x"}, c.removed)...)...)
		r.Engine.SetFeatureVersion(c.feature)
		header := core.BatchHeader{Budget: core.MaxBudget}
		batch := core.EncodeCommand(header.Append(nil), 0, []string{"EVAL", script, "1", "a", fmt.Sprint(c.loops)})
		refused := 0
		for _, reply := range r.Engine.Apply(r.Logs[0].Index+1, r.Now().UnixMilli(), slices.Repeat([][]byte{batch}, 50)) {
			if _, ran := core.CutBatchReplies(nil, reply); len(ran) == 1 && commands.IsWrongGroupWire(ran[0]) {
				refused++
			}
		}
		if refused != c.want {
			t.Errorf("%+v: the entry refused %d scripts", c, refused)
		}
	}
}
