package script_test

import (
	"fmt"
	"strings"
	"testing"

	. "coordd/commands/script"

	"coordd/internal/resputil"
)

func TestGarbageDoesNotCountAsMemory(t *testing.T) {
	r := newRig(t)
	r.lower(DefaultMaxSteps, 256<<10)
	for _, work := range []string{
		"s = s .. i .. ','",
		"t = {a = i, b = {i}, c = function() return i end}",
		"t = cjson.decode(cjson.encode({big}))",
		"t = cmsgpack.unpack(cmsgpack.pack({big}))",
		"t[i] = (big .. i):sub(1, 2)",
		"t[1] = t t[2] = big .. i",
		"pcall(error, big .. i)",
		"for x in coroutine.wrap(function() coroutine.yield(big .. i) end) do end",
		"(function(...) return string.upper(...) end)(big, i)",
		"redis.call('set', 'a', big) redis.call('set', 'b', redis.call('get', 'a')) redis.call('del', 'a')",
		"redis.call('hset', 'h', 'f', big)",
	} {
		r.expect("local s, t, big = '', {}, string.rep('x', 2000) for i = 1, 1000 do "+work+" end return 'done'", `"done"`)
	}
}

func TestReachableValuesCountAsMemory(t *testing.T) {
	r := newRig(t)
	r.lower(DefaultMaxSteps, 256<<10)
	for _, keep := range []string{
		"local s = big() f()",
		"ARGV[n] = big() f()",
		"t[big() .. n] = 1 f()",
		"t = setmetatable({}, {t, big()}) f()",
		"t[n] = big():gmatch('x') f()",
		"local s = big() t[n] = function() return s end return f()",
		"local u = {a = big(), b = f()}",
		"for _ in pairs({1, big()}) do f() break end",
		"select(1, big(), f())",
		"return big() == f()",
		"return big() < (f() and '' or '')",
		"return setmetatable({big()}, {__add = type}) + f()",
		"return ({big()})[f()]",
		"t[big()] = f()",
		"({big()})[f() or 1] = 1",
		"({big()})[1] = f()",
		"local u = {[big()] = f()}",
		"big():gmatch('x')(f())",
		"redis.call('rpush', 'l', big()) f()",
	} {
		script := "local t, n = {}, 0 local function big() return string.rep('x', 1e4) end " +
			"local function f() n = n + 1 if n < 100 then " + keep + " end end f()"
		if got := r.do("EVAL", script, "0"); !strings.Contains(got.Str, "script-max-memory") {
			t.Errorf("%s: %q", keep, text(got))
		}
	}
}

// The numbers were measured on Redis 7.2.
func TestLuaLimitsEqualRedis(t *testing.T) {
	r := newRig(t)
	for script, most := range map[string]int{
		"unpack({}, 1, n)": 7997,
		"local t = {} for i = 1, n do t[i] = i end unpack(t)":                     7999,
		"string.rep('x', n):byte(1, -1)":                                          7997,
		`cmsgpack.unpack(string.rep('\1', n))`:                                    7999,
		`cmsgpack.unpack(string.rep('\145', n) .. '\1')`:                          3999,
		"local function f(n) if n > 0 then f(n - 1) end end f(n)":                 19997,
		"local function f(n) if n > 0 then assert(pcall(f, n - 1)) end end f(n)":  198,
		"local function f(n) if n > 0 then coroutine.wrap(f)(n - 1) end end f(n)": 199,
	} {
		for _, n := range []int{most, most + 1} {
			if got := r.do("EVAL", fmt.Sprint("local n = ", n, " ", script), "0"); got.IsError() != (n > most) {
				t.Errorf("%s with n = %d: %.100q", script, n, text(got))
			}
		}
	}
}

func TestCursorsSurviveLuaNumbers(t *testing.T) {
	r := newRig(t)
	r.do("EVAL", "for i = 1, 600 do redis.call('sadd', 's', 'm' .. i) redis.call('zadd', 'z', i, i) redis.call('hset', 'h', i, i) end "+
		"for i = 1, 9997 do redis.call('set', '{one slot}' .. i, i) end", "0")
	for call, want := range map[string]int{
		"'scan', c": 10_000, "'scan', c, 'count', 1": 10_000, "'sscan', 's', c": 600, "'zscan', 'z', c, 'count', 2": 1200,
		"'hscan', 'h', c": 1200, "'hscan', 'h', c, 'NOVALUES', 'count', 7": 600, "'hscan', 'h', c, 'match', 'novalues'": 0,
	} {
		r.expect("local c, n = '0', 0 repeat local page = redis.call("+call+") c, n = tostring(tonumber(page[1])), n + #page[2] until c == '0' return n",
			fmt.Sprint("(integer) ", want))
	}
}

func TestInfoAndWait(t *testing.T) {
	r := newRig(t)
	r.expect("return redis.call('info', 'SERVER'):match('redis_version:(%S+)')", `"7.4.0"`)
	r.expect("return redis.call('info') == redis.call('info', 'memory', 'server')", "(integer) 1")
	r.expect("return redis.call('info', 'memory')", `""`)
	r.expect("return redis.call('wait', 5, 0)", "(integer) 0")
	r.expect("return redis.pcall('wait', 1, -1)", "(error) ERR timeout is negative")
	r.expect("return redis.pcall('wait', 'x', 0)", "(error) "+resputil.ErrNotInteger.Str)
}

// The numbers were measured on Redis 7.2.
func TestReplyNestingEqualsRedis(t *testing.T) {
	r := newRig(t)
	for cycle, want := range map[string]int{"t[1] = t": 7995, "t.map = {t}": 2665, "t.set = {[t] = 1}": 2665} {
		reply, levels := r.do("EVAL", "local t = {} "+cycle+" return t", "0"), 0
		for ; len(reply.Elems) > 0; levels++ {
			reply = reply.Elems[len(reply.Elems)-1]
		}
		if levels != want || !reply.IsError() {
			t.Errorf("%s: %q after %d levels, want an error after %d", cycle, text(reply), levels, want)
		}
	}
}

func TestClockReachesOneSecond(t *testing.T) {
	newRig(t).expect("redis.call('set', 'k', string.rep('x', 1e6)) while os.clock() < 1 do redis.call('get', 'k') end return 'done'", `"done"`)
}
