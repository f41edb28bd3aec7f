package lua

import (
	"runtime"
	"strings"
	"testing"
	"unsafe"
	"weak"
)

func TestRecyclingIsInvisible(t *testing.T) {
	programs := []string{
		"local t = setmetatable({1, 2, a = 3}, {__index = function() return 7 end}) return t.b, tostring(t), #t",
		"local t = {} return t.a, t.b, t[1], next(t), getmetatable(t), tostring({}), tostring(t)",
		"local n = 0 local function f() n = n + 1 return n end f() return f(), tostring(f)",
		"local n local function g() return n end return g(), tostring(function() end), tostring(g)",
		"local t = {1} for i = 2, 9 do t[i], t['k' .. i] = {i}, i end return #t, t[9][1], t.k5",
		"local t = {1, 2, 3, a = 1} t[2], t[3], t.a = nil t.b, t.c, t[2] = 1, 2, 3 return t[3], t.a, #t, next(t, 2)",
		"return tostring(type), tostring(string), tostring({}), tostring(type)",
		"local all = {} for i = 1, 200 do all[i] = {i, x = i} end return all[1][1], all[200].x",
		"local t = {'kept'} local s = string.rep('x', 100000) return t[1], #{#s}",
	}
	recycling := newTestMachine()
	for _, v9 := range []bool{false, true, false, true} {
		for _, src := range programs {
			fresh := newTestMachine()
			fresh.V2, recycling.V2 = true, true
			fresh.V9, recycling.V9 = v9, v9
			recycling.Recycle()
			got, want := runProgram(t, recycling, src), runProgram(t, fresh, src)
			if got != want || recycling.Used() != fresh.Used() {
				t.Errorf("%s: got %q with %+v, want %q with %+v", src, got, recycling.Used(), want, fresh.Used())
			}
		}
	}
}

// What the memory account has released must be garbage for Go too.
func TestRecycledTablesKeepNoLargeGarbage(t *testing.T) {
	const size = 1 << 20
	m := newTestMachine()
	m.V2 = true
	m.Recycle()
	m.Reset(roomy)
	var text weak.Pointer[byte]
	func() {
		table := m.NewTable(1)
		m.Alloc(size)
		large := strings.Repeat("x", size)
		m.SetInt(table, 1, large)
		text = weak.Make(unsafe.StringData(large))
	}()
	if runtime.GC(); text.Value() != nil {
		t.Error("the value of an unreachable table is still in memory")
	}
	runtime.KeepAlive(m)
}

func TestAFieldIsFoundInTablesOfDifferentOrder(t *testing.T) {
	const src = `local function fill(from, to, by) local t = {} for i = from, to, by do t['k' .. i] = i end return t end
		local function k3(t) return t.k3 end
		return k3(fill(1, 20, 1)), k3(fill(20, 1, -1)), k3(fill(4, 14, 1)), k3(fill(1, 20, 1))`
	if got := runProgram(t, newTestMachine(), src); got != "3 3 nil 3" {
		t.Errorf("got %q", got)
	}
}
