package lua

// A number in a Value takes an allocation. So one that arithmetic or a loop assigns to a local variable stays in
// Call.numbers, and is boxed only if something other than arithmetic or a comparison reads it.

// unboxedSlots is how many variables of a call can do so.
const unboxedSlots = 16

// inNumbers is in the slot of such a variable. It never leaves the slot.
type inNumbers struct{}

// mayUnbox reports whether setNumber takes a variable. That is known once its function has been parsed.
func (l *local) mayUnbox() bool { return !l.captured && l.slot < unboxedSlots }

func (c *Call) setNumber(l *local, n float64) {
	if _, marked := c.slots[l.slot].(inNumbers); !marked {
		c.slots[l.slot] = inNumbers{}
	}
	c.numbers[l.slot] = n
}

// value is the expression that reads the variable.
func (l *local) value() func(c *Call) Value {
	return func(c *Call) Value {
		v := c.slots[l.slot]
		if l.captured {
			return v.(*cell).v
		}
		if _, marked := v.(inNumbers); marked {
			v = number(c.numbers[l.slot])
			c.slots[l.slot] = v
		}
		return v
	}
}

// operand is value without boxing.
func (l *local) operand() operand {
	return func(c *Call) (float64, Value, bool) {
		v := c.slots[l.slot]
		if _, marked := v.(inNumbers); marked {
			return c.numbers[l.slot], nil, true
		}
		if l.captured {
			v = v.(*cell).v
		}
		return unbox(v)
	}
}

// assignment returns the statement that gives the variable the result of arithmetic. set is Call.declare or Call.store.
func (l *local) assignment(result operand, set func(*Call, *local, Value)) func(c *Call) signal {
	return func(c *Call) signal {
		if n, v, isNumber := result(c); isNumber && l.mayUnbox() {
			c.setNumber(l, n)
		} else {
			set(c, l, box(n, v, isNumber))
		}
		return normal
	}
}
