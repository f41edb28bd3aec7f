package lua

import (
	"fmt"
	"strings"
	"testing"
)

// Each program runs with its variables among the unboxed slots, across their end, and beyond it.
func TestUnboxedNumbersReachEveryReader(t *testing.T) {
	m := newTestMachine()
	m.V9 = true
	for _, c := range []struct{ src, want string }{
		{"local x = n + 1 return x, -x, x .. '', type(x), #{x}, x == 2, not x", "2 -2 2 number 1 true false"},
		{"local x = n + 1 local t = {[x] = x} t[x + 1] = x return t[2], t[3], t[x]", "2 2 2"},
		{"local x = n + 1 local y = x x = x + 1 return x, y, x and y, nil or x", "3 2 2 3"},
		{"local x = n + 1 x = 'text' local y = x x = n * 5 return x, y", "5 text"},
		{"local a, b = n + 1, n + 2 a = a * 2 b = b * 2 a, b = b, a return a, b", "6 4"},
		{"local x = n + 1 local function f() x = x + 1 return x end return x + f(), x < f(), x", "6 false 4"},
		{"local f = {} for i = 1, 2 do local x = i * 2 f[i] = function() return i + x end end return f[1](), f[2]()", "3 6"},
		{"local s = '' for i = 1, 3 do i = i * 2 s = s .. i end return s", "246"},
		{"do local x = n + 1 end local y return y", "nil"},
		{"local function f(d) local x = d * 2 if d > 0 then f(d - 1) end return x end return f(3)", "6"},
		{"local x = '1' + n local y = '3' y = y * x return x, y", "2 6"},
		{"local x = n + 1 x = x + setmetatable({}, {__add = function(a) return a .. 'b' end}) return x", "2b"},
		{"local x = (n - 1) / 0 return x == x, x < x, x <= x, x >= x", "false false false false"},
		{"local x = n + 1 return x == '2', '2' ~= x, x == nil, x ~= {}, x == n * 2, x % 2 ~= 0", "false true false true true false"},
		{"local x = n + 1 local function f() x = x + 1 return 3 end return x == f(), x ~= f()", "true true"},
		{"local x = (n - 1) * -1 return x == 0, '5' * 2 + 1 == 11", "true true"},
		{"local x = (n - 1) * -1 return 1 / x", "-inf"},
		{"local x = n + 1 return x < 'a'", "x:1: attempt to compare number with string"},
		{"local x = n + 1 return x.y", "x:1: attempt to index local 'x' (a number value)"},
		{"local x = n + 1 x()", "x:1: attempt to call local 'x' (a number value)"},
		{"local x = n + 1 local s = 0 for i = x, x * 2, x do s = s + i end return s", "6"},
	} {
		for earlier := range unboxedSlots + 1 {
			var src strings.Builder
			for i := range earlier {
				fmt.Fprintf(&src, "local unused%d ", i)
			}
			if got := runProgram(t, m, src.String()+"local n = 1 "+c.src); got != c.want {
				t.Errorf("%s after %d variables: got %q, want %q", c.src, earlier, got, c.want)
			}
		}
	}
}
