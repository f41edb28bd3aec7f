package lua

// Lua does not copy a local variable that is an operand, a table or a key: the instruction reads
// it, after the other operands have run. So in "n + f()", it matters whether f assigns to n.

// readsLate reports whether e is such a variable, and another function can assign to it.
func (c *Call) readsLate(e *expr) bool { return e.local != nil && e.local.captured && c.M.V9 }

// current returns the value of the operand e, which was v before the later operands ran.
func (c *Call) current(e *expr, v Value) Value {
	if c.readsLate(e) {
		return c.slots[e.local.slot].(*cell).v
	}
	return v
}

// currentUnlessAssigned is current for a multiple assignment, in which Lua does copy a variable
// that is one of the later targets.
func (c *Call) currentUnlessAssigned(e *expr, v Value, later []*expr) Value {
	if !c.readsLate(e) {
		return v
	}
	c.M.Spend(len(later))
	for _, target := range later {
		if target.local == e.local {
			return v
		}
	}
	return c.current(e, v)
}
