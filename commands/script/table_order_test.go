package script_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"coordd/commands/transcript"
	"coordd/internal/features"
	"coordd/internal/testing/redistest"
	"coordd/resp"
)

// tablePrelude defines show, which records all that a script can see of a table's layout. It stops
// Redis's collector, which forgets removed keys at times that are not reproducible.
const tablePrelude = `collectgarbage('stop')
redis.call('SET', 'a', 'text')
local out = {}
local function show(t)
  local seen = {#t}
  for k, v in pairs(t) do seen[#seen + 1] = tostring(k) .. '=' .. tostring(v) end
  out[#out + 1] = table.concat(seen, ' ')
end
local function values(...) return ... end
local function varargs(...) return arg end
`

// tableScripts makes scripts that build a table in every way, and change it in every way.
type tableScripts struct {
	*rand.Rand
	size int // of the range of keys
}

func (g tableScripts) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g tableScripts) list(item func() string) string {
	items := make([]string, g.IntN(g.size))
	for i := range items {
		items[i] = item()
	}
	return strings.Join(items, ", ")
}

func (g tableScripts) name() string {
	n := g.IntN(g.size)
	return fmt.Sprintf(`"%s%d%s"`, strings.Repeat("k", n%3), n, strings.Repeat("long", n%4*6))
}

func (g tableScripts) key() string {
	n := g.IntN(g.size)
	index := fmt.Sprint(n + 1)
	return g.pick(g.name(), g.name(), g.name(), index, index, index,
		g.pick("true", "false", "0", "-"+index, index+".5", "2^"+fmt.Sprint(n%40), "170000000000"+index))
}

func (g tableScripts) value() string { return g.pick("1", "2", "'v'", "false", "nil") }

func (g tableScripts) field() string { return "[" + g.key() + "] = " + g.value() }

func (g tableScripts) item() string { return g.pick(g.field(), g.value()) }

func (g tableScripts) origin() string {
	member := func() string { return g.name() + ": 1" }
	return g.pick(
		"{}",
		"{"+g.list(g.field)+"}",
		"{"+g.list(g.value)+"}",
		"{"+g.list(g.item)+"}",
		"{1, "+g.list(g.item)+"}",
		"{"+strings.TrimPrefix(g.list(g.item)+", values("+g.list(g.value)+")", ", ")+"}",
		"varargs("+g.list(g.value)+")",
		"cjson.decode('{"+g.list(member)+"}')",
		"cjson.decode('["+g.list(g.name)+"]')",
		"cmsgpack.unpack(cmsgpack.pack({"+g.list(g.item)+"}))",
		"cmsgpack.unpack(cmsgpack.pack({"+g.list(g.name)+"}))",
		"redis.call('MGET', 'a'"+strings.Repeat(", 'b'", g.IntN(g.size))+")",
		"redis.setresp(3) or redis.call('MGET', 'a', "+g.pick("'a'", "'b'")+", 'b', "+g.pick("'a'", "'b'")+", 'a')",
		"redis.pcall('INCRBY', 'a', 'x')",
		"ARGV",
	)
}

func (g tableScripts) change() string {
	index := fmt.Sprint(1 + g.IntN(g.size))
	set := "t[" + g.key() + "] = " + g.value()
	return g.pick(set, set, set, set, set, set,
		"t["+g.key()+"] = nil",
		"rawset(t, "+g.key()+", "+g.value()+")",
		"t[#t + 1] = 3",
		"table.insert(t, "+g.value()+")",
		"table.insert(t, "+index+" % 70, 4)",
		"table.remove(t)",
		"table.remove(t, "+index+")",
		g.pick(
			"for k, v in pairs(t) do if v == 1 then t[k] = nil end end",
			"for i = 1, "+index+" do t[i] = i end",
			"for i = "+index+", 1, -1 do t[i] = i end",
			"setmetatable(t, {__newindex = {}}) "+set+" setmetatable(t, nil)",
			"out[#out + 1] = cmsgpack.pack(t)",
			"out[#out + 1] = cjson.encode({"+g.list(func() string { return "[" + g.name() + "] = 1" })+"})",
			"table.foreach(t, function(k) out[#out + 1] = tostring(k) end)",
		),
	)
}

func (g tableScripts) script() string {
	lines := []string{tablePrelude, "local t = " + g.origin() + " show(t)"}
	for range g.IntN(40) {
		lines = append(lines, g.change()+" show(t)")
	}
	return strings.Join(append(lines, "return out"), "\n")
}

func TestTablesHaveTheOrderAndLengthOfRedis(t *testing.T) {
	redis := transcript.NewTCP(redistest.Start(t, redistest.Redis72))
	t.Cleanup(redis.Close)
	r := newRig(t)
	for seed := range uint64(300) {
		g := tableScripts{rand.New(rand.NewPCG(seed, 0)), []int{3, 6, 12, 24, 130}[seed%5]}
		args := []string{"EVAL", g.script(), "0", "a", "b", "c", "d", "e"}
		want, err := redis.Do("", resp.RESP2, args)
		if err != nil || want.IsError() {
			t.Fatalf("seed %d: Redis replied %q, %v to\n%s", seed, want.Str, err, args[1])
		}
		if got, want := transcript.Render(r.do(args...)), transcript.Render(want); !slices.Equal(got, want) {
			t.Fatalf("seed %d:\n%s\ngot\n%s\nwant\n%s", seed, args[1], strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}

// One replica keeps its machines and compiled programs through the raise, and the other is restored after it.
func TestTableOrderChangesAtTheRaise(t *testing.T) {
	const encode = "cjson.encode({user = 'ann', kind = 'mail', id = 7})"
	const script = "redis.call('RPUSH', 'l', " + encode + ") return redis.call('LINDEX', 'l', -1)"
	r := newRig(t)
	for _, c := range []struct {
		feature int
		want    string
	}{
		{features.V8, `{"user":"ann","kind":"mail","id":7}`},
		{features.V9, `{"id":7,"kind":"mail","user":"ann"}`},
	} {
		for _, replica := range r.Logs[0].Replicas {
			replica.SetFeatureVersion(c.feature)
		}
		if c.feature == features.V8 {
			r.do("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() "+script+" end)")
		} else {
			r.requireRestore()
		}
		for _, args := range [][]string{{"EVAL", script, "0"}, {"FCALL", "f", "0"}} {
			if got := r.do(args...).Str; got != c.want {
				t.Errorf("%s at feature version %d: got %s, want %s", args[0], c.feature, got, c.want)
			}
		}
	}
}
