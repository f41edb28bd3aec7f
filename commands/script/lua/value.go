package lua

import (
	"math"
	"strconv"
	"strings"
)

// Value is a Lua value: nil, bool, float64, string, *Table, *Function, *Thread
// or *Light.
type Value = any

// Light is a value without content, which is equal to itself only.
type Light struct{ Name string }

// cell holds a variable that an inner function has captured.
type cell struct {
	v    Value
	mark uint32 // see heapWalk
}

// Function is a function of a program, or of a library.
type Function struct {
	proto  *proto
	up     []*cell
	native func(c *Call)
	serial uint32 // what tostring shows, 0 until it does
	mark   uint32 // see heapWalk
	shared bool   // by all machines, so it is never written
}

// Native makes a function of the host's, which machines may share.
func Native(f func(c *Call)) *Function { return &Function{native: f, shared: true} }

// TypeName is what Lua's type() says of a value.
func TypeName(v Value) string {
	switch v.(type) {
	case nil:
		return "nil"
	case bool:
		return "boolean"
	case float64:
		return "number"
	case string:
		return "string"
	case *Table:
		return "table"
	case *Function:
		return "function"
	case *Thread:
		return "thread"
	}
	return "userdata"
}

// Truth tells whether a condition holds: all values but nil and false do.
func Truth(v Value) bool {
	b, ok := v.(bool)
	return v != nil && (!ok || b)
}

// small numbers are boxed once.
var small = func() (boxes [1024]Value) {
	for i := range boxes {
		boxes[i] = float64(i)
	}
	return boxes
}()

// number boxes a float. Whole numbers are what most programs count with.
func number(f float64) Value {
	if i := int(f); i > 0 && i < len(small) && float64(i) == f {
		return small[i]
	}
	return f
}

// Number returns a number as a Value, which for small whole ones takes no allocation.
func Number(f float64) Value { return number(f) }

// ToNumber is a number, or a string that reads as one.
func (m *Machine) ToNumber(v Value) (float64, bool) {
	switch v := v.(type) {
	case float64:
		return v, true
	case string:
		return m.ParseNumber(v)
	}
	return 0, false
}

// ParseNumber is the function of that name for a program, whose steps it takes.
func (m *Machine) ParseNumber(s string) (float64, bool) {
	s = m.digits(s)
	m.Step(effort(s))
	m.Surcharge(parseSteps)
	f, ok := ParseNumber(s)
	if m.V9 && (!ok || math.IsNaN(f)) {
		return m.parseNaN(s)
	}
	return f, ok
}

// digits is a text that is about to be read as a number: up to its first zero
// byte, where C ends it. Reading takes steps.
func (m *Machine) digits(s string) string {
	s, _, _ = strings.Cut(s, "\x00")
	m.Step(len(s) / 4)
	return s
}

// toString is a string, or a number's text.
func toString(v Value) (string, bool) {
	switch v := v.(type) {
	case string:
		return v, true
	case float64:
		return FormatNumber(v), true
	}
	return "", false
}

// ToString is a string, or a number's text, in which a NaN has its sign.
func (m *Machine) ToString(v Value) (string, bool) {
	if f, ok := v.(float64); ok {
		return m.FormatNumber(f), true
	}
	s, ok := v.(string)
	return s, ok
}

// FormatNumber is the function of that name for a program, which shows the sign of a NaN.
func (m *Machine) FormatNumber(f float64) string {
	if math.IsNaN(f) && !math.Signbit(m.Shown(f)) {
		return "nan"
	}
	return FormatNumber(f)
}

// Tostring is Lua's tostring(). Addresses would differ between nodes: what has
// no text of its own is numbered in the order in which it is shown.
func (m *Machine) Tostring(v Value) string {
	if h := m.metamethod(v, "__tostring"); h != nil {
		s, ok := m.ToString(first(m.call(h, []Value{v}, nil)))
		if !ok {
			m.raisef("'tostring' must return a string to 'print'")
		}
		return s
	}
	m.Formatted(v)
	switch v := v.(type) {
	case nil:
		return "nil"
	case bool:
		return strconv.FormatBool(v)
	case float64:
		return m.FormatNumber(v)
	case string:
		return v
	case *Light:
		return "userdata: " + v.Name
	case *Table:
		if v.readonly {
			return "table: " + m.sharedSerial(v)
		}
		return "table: " + m.serial(&v.serial)
	case *Function:
		switch {
		case v.native != nil && !m.V9:
			return "builtin: 0x00000000"
		case v.shared:
			return "function: " + m.sharedSerial(v)
		}
		return "function: " + m.serial(&v.serial)
	case *Thread:
		return "thread: " + m.serial(&v.serial)
	}
	return TypeName(v)
}

// sharedSerial is serial for an object of a library, whose number the machine must keep.
func (m *Machine) sharedSerial(v Value) string {
	if !m.V9 {
		return "0x00000000"
	}
	if m.sharedSerials == nil {
		m.sharedSerials = map[Value]*uint32{}
	}
	if m.sharedSerials[v] == nil {
		m.Hold(SizeLibrary) // the map keeps it in memory
		m.sharedSerials[v] = new(uint32)
	}
	return m.serial(m.sharedSerials[v])
}

// serial numbers an object when it is first shown.
func (m *Machine) serial(n *uint32) string {
	if *n == 0 {
		m.serials++
		*n = m.serials
	}
	const digits = 8
	s := strconv.FormatInt(int64(*n), 16)
	for len(s) < digits {
		s = "0" + s
	}
	return "0x" + s
}

func first(values []Value) Value {
	if len(values) == 0 {
		return nil
	}
	return values[0]
}
