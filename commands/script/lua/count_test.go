package lua

import (
	"fmt"
	"runtime/debug"
	"strings"
	"testing"

	"coordd/internal/testing/short"
)

// A coroutine may be left in the middle of calls and go on from another depth:
// how deep calls may go is the same after it.
func TestDepthIsCountedInCoroutines(t *testing.T) {
	m := newTestMachine()
	const measure = `local function deepest()
		local calls, natives, depth = 0, 0, 0
		local function call() calls = calls + 1 return (call()) end
		local function native() natives = natives + 1 pcall(native) end
		local function expression() depth = depth + 1 return -(-(-(-(-(-(-(-(-(-(-(-expression()))))))))))) end
		pcall(call) pcall(native) pcall(expression)
		return calls .. ' calls, ' .. natives .. ' natives, ' .. depth .. ' expressions'
	end
	`
	ample := Limits{Steps: roomy.Steps, Bytes: 1 << 30}
	want := runWithin(t, m, ample, measure+"return coroutine.wrap(function() return (deepest()) end)()")
	if !strings.HasSuffix(want, " expressions") {
		t.Fatal(want)
	}
	for name, leave := range map[string]string{
		"by an error":  "pcall(function() coroutine.yield() error() end)",
		"by returning": "(function() coroutine.yield() end)()",
	} {
		got := runWithin(t, m, ample, measure+`
			local over = false
			local co = coroutine.wrap(function()
				while not over do `+leave+` coroutine.yield() end
				return (deepest())
			end)
			local function deep(n) if n > 0 then deep(n - 1) else while true do co() coroutine.yield() end end end
			local low = coroutine.wrap(deep)
			local function nested(n) if n > 0 then pcall(nested, n - 1) else while true do co() coroutine.yield() end end end
			local inner = coroutine.wrap(nested)
			for i = 1, 3 do co() low(12000) co() inner(100) end
			over = true
			return co()`)
		if got != want {
			t.Errorf("after calls that were left %s: %s, else %s", name, got, want)
		}
	}
}

// What a library function does, or an operator, is counted in proportion to its
// arguments, whatever it is that they make it do.
func TestWorkIsCounted(t *testing.T) {
	m := newTestMachine()
	const long = "local s = string.rep('1', 2^20) "
	const table = long + "local t = {} for i = 1, 20 do t['k' .. i] = i end "
	const emptied = "local t = {} for i = 1, 2^16 do t[i] = i end for i = 1, 2^16 do t[i] = nil end "
	const deep = "local function f(n, g, ...) if n == 0 then return g(...) end return (f(n - 1, g, ...)) end "
	const many = "local t = {} for i = 1, 7000 do t[i] = i end local function f(...) return select('#', ...) end "
	for _, c := range []struct {
		before, work string
		least        Limits
	}{
		{long, "pcall(error, s)", Limits{Bytes: 1 << 20}},
		{long, "pcall(coroutine.wrap(function() error(s, 0) end))", Limits{Bytes: 1 << 20}},
		{long, "pcall(collectgarbage, s)", Limits{Bytes: 1 << 20}},
		{long, "tonumber(s)", Limits{Steps: 1 << 18}},
		{long, "tonumber(s, 16)", Limits{Steps: 1 << 18}},
		{long, "local x = s + 1", Limits{Steps: 1 << 18}},
		{long, "local x = -s", Limits{Steps: 1 << 18}},
		{long, "for i = s, 1 do end", Limits{Steps: 1 << 18}},
		{long, "rawequal(s, 'x')", Limits{Steps: 1 << 14}},
		{long, "s.find('x', s)", Limits{Steps: 1 << 14}},
		{"local s = string.rep('%1', 1000) ", "string.gsub('x', '(y?)', s)", Limits{Steps: 1000}},
		{table, "local x = t[s]", Limits{Steps: 1 << 14}},
		{table, "rawget(t, s)", Limits{Steps: 1 << 14}},
		{table, "t[s] = nil", Limits{Steps: 1 << 14}},
		{table + "t[s] = 1 ", "next(t, s)", Limits{Steps: 1 << 14}},
		{table + "t[s] = 1 ", "for i = 1, 100 do t[-i] = 1 end", Limits{Steps: 1 << 14}},
		{emptied, "next(t)", Limits{Steps: 1 << 12}},
		{emptied, "for _ in pairs(t) do end", Limits{Steps: 1 << 12}},
		{"local s = string.rep('x', 7000) ", "s:byte(1, 7000)", Limits{Steps: 1000, Bytes: 7000}},
		{many, "pcall(pcall, pcall, pcall, pcall, f, unpack(t))", Limits{Steps: 15_000}},
		{"local function f(n) if n == 0 then return 1 end return " + strings.Repeat("1, ", 50) + "f(n - 1) end ", "f(500)", Limits{Steps: 3_000_000}},
		{"", "string.gsub(string.rep('x', 7000), '', '')", Limits{Steps: 7000}},
		{"", "local a" + strings.Repeat(", a", 150), Limits{Steps: 30}},
		{"", "local x = '5e-324' + 1", Limits{Steps: 100}},
		{"", "local x = 2 ^ 0.5", Limits{Steps: 8}},
		{"", "math.fmod(1e308, 1e-308)", Limits{Steps: 100}},
		{"", "math.sin(1e300)", Limits{Steps: 100}},
		{"", "string.format('%.99g', 1e-308)", Limits{Steps: 100}},
		{"", "pcall(error)", Limits{Steps: 20}},
		{deep, "pcall(f, 9000, error, 'x')", Limits{Steps: 300_000}},
		{deep + "local function g() for i = 1, 100 do pcall(error, 'x', 9000) end end ", "f(9000, g)", Limits{Steps: 300_000}},
		{deep, "pcall(coroutine.wrap(f), 9000, error, 'x')", Limits{Steps: 300_000}},
		{deep, "coroutine.wrap(f)(9000, coroutine.yield)", Limits{Bytes: 20 << 20}},
		{deep, "coroutine.wrap(function() f(9000, type, 1) coroutine.yield() end)()", Limits{Bytes: 20 << 20}},
		{"", "coroutine.wrap(function() string.find(string.rep('a', 9000), string.rep('a?', 9000)) end)()", Limits{Bytes: 4 << 20}},
	} {
		if got := runProgram(t, m, c.before); got != "" {
			t.Fatalf("%s: %s", c.before, got)
		}
		before := m.Used()
		if got := runProgram(t, m, c.before+c.work); got != "" {
			t.Errorf("%s: %s", c.work, got)
		}
		used := m.Used()
		if steps, bytes := used.Steps-before.Steps, used.Bytes-before.Bytes; steps < c.least.Steps || bytes < c.least.Bytes {
			t.Errorf("%s takes %d steps and %d bytes, want %+v", c.work, steps, bytes, c.least)
		}
	}
}

// What only a hashed table does is counted too.
func TestHashedTableWorkIsCounted(t *testing.T) {
	m := newTestMachine()
	m.V2, m.V9 = true, true
	const list = "local t = {} for i = 1, 2^16 do t[i] = i end "
	const doubling = "local t = loadstring('return {' .. ('x = 1, '):rep(8000) .. '}')() for i = 1, 4096 do t[i] = 1 end for i = 13, 31 do t[2^i] = 1 end "
	for name, c := range map[string]struct {
		before, work string
		leastSteps   int
	}{
		"hashing a key":         {"local s, t = ('x'):rep(2^20), {a = 1, b = 2} t.a, t.b = nil ", "t[s] = 1", 1 << 19},
		"hashing an occupant":   {"local t = {[('x'):rep(2^20)] = 1} ", "t.a = 1", 1 << 19},
		"counting a list":       {list, "t.a = nil", 1 << 16},
		"searching for the end": {doubling, "local n = #t", 4096},
	} {
		limits := Limits{Steps: 1 << 30, Bytes: roomy.Bytes}
		runWithin(t, m, limits, c.before)
		before := m.Used().Steps
		if got := runWithin(t, m, limits, c.before+c.work); got != "" {
			t.Errorf("%s: %s", name, got)
		}
		if steps := m.Used().Steps - before; steps < c.leastSteps {
			t.Errorf("%s takes %d steps, want at least %d", name, steps, c.leastSteps)
		}
	}
}

// Go ends the process when a stack gets longer than a gigabyte. The deepest
// calls that programs may make stay far from that.
func TestStacksStayShort(t *testing.T) {
	short.Skip(t)
	defer debug.SetMaxStack(debug.SetMaxStack(512 << 20))
	m := newTestMachine()
	for before, after := range map[string]string{"id(1, 2, 3, ": ")", "{": "}", "{[1] = ": "}", "#{id{": "}}"} {
		const nested = 60
		src := "local function id(...) return ... end local function f() return " +
			strings.Repeat(before, nested) + "f()" + strings.Repeat(after, nested) + " end "
		for _, call := range []string{"return pcall(f)", "return coroutine.wrap(function() return pcall(f) end)()"} {
			got := runWithin(t, m, Limits{Steps: 1 << 30, Bytes: 1 << 30}, src+call)
			if got != "false x:1: stack overflow" {
				t.Errorf("%s: %s", before, got)
			}
		}
	}
}

// A program that had many results leaves no room for them, which each later run
// would have to clear.
func TestResetLetsGo(t *testing.T) {
	m := newTestMachine()
	runProgram(t, m, "local t = {} for i = 1, 7000 do t[i] = i end return unpack(t)")
	m.Reset(roomy)
	if cap(m.rets) > 4096 {
		t.Errorf("there is room for %d values", cap(m.rets))
	}
}

// BenchmarkCompile shows whether functions in one another take longer than one
// after another: names that are no variables are not looked for in each.
func BenchmarkCompile(b *testing.B) {
	function := "local function f() local a0"
	for i := range 195 {
		function += fmt.Sprint(",b", i)
	}
	const functions = 190
	sum := " return x" + strings.Repeat("+x", 10_000)
	for name, src := range map[string]string{
		"flat":   strings.Repeat(function+" end ", functions) + sum,
		"nested": strings.Repeat(function+" ", functions) + sum + strings.Repeat(" end", functions),
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if _, err := Compile(src, "@x", MaxSizeV1); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
