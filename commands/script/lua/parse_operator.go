package lua

import "strings"

// unary compiles an operator of one side.
func (p *parser) unary(op token, e *expr) *expr {
	out := &expr{}
	get := e.get
	switch op {
	case tokenNot:
		out.get = func(c *Call) Value { return !Truth(get(c)) }
	case '#':
		out.get = func(c *Call) Value { return c.length(get(c), e, out.line) }
	default:
		if n, ok := e.constant.(float64); ok {
			return p.constant(number(-n))
		}
		out.get = func(c *Call) Value {
			v := get(c)
			if n, ok := v.(float64); ok {
				return number(-n)
			}
			return c.negate(v, e, out.line)
		}
	}
	return p.node(out, e)
}

// binary compiles an operator of two sides.
func (p *parser) binary(op token, l, r *expr) *expr {
	e := &expr{}
	left, right := l.get, r.get
	switch op {
	case tokenAnd:
		e.get = func(c *Call) Value {
			if v := left(c); !Truth(v) {
				return v
			}
			return right(c)
		}
	case tokenOr:
		e.get = func(c *Call) Value {
			if v := left(c); Truth(v) {
				return v
			}
			return right(c)
		}
	case tokenEq, tokenNe:
		e.get = equality(op == tokenEq, e, l, r)
	case tokenConcat:
		e.parts = append([]*expr{l}, r)
		if r.parts != nil {
			e.parts = append([]*expr{l}, r.parts...)
		}
		e.get = func(c *Call) Value { return c.concat(e.parts, e.line) }
	case '<', '>', tokenLe, tokenGe:
		e.get = p.comparison(op, e, l, r)
	default:
		e.get = p.arithmetic(op, e, l, r)
	}
	return p.node(e, l, r)
}

// equality compiles == if same is set, and otherwise ~=.
func equality(same bool, e, l, r *expr) func(c *Call) Value {
	sides := newOperands(l, r)
	return func(c *Call) Value {
		x, a, xOK, y, b, yOK := sides.evaluate(c)
		if s, ok := a.(string); ok {
			c.M.steps -= len(s) / 64
		}
		if xOK || yOK {
			return (xOK && yOK && x == y) == same
		}
		return c.equal(a, b, e.line) == same
	}
}

func (c *Call) equal(a, b Value, line int) bool {
	if a == b {
		return true
	}
	if _, ok := a.(*Table); !ok {
		return false
	}
	c.line = line
	return c.M.Equal(a, b)
}

func (p *parser) comparison(op token, e, l, r *expr) func(c *Call) Value {
	sides := newOperands(l, r)
	less := op == '<' || op == '>'
	swapped := op == '>' || op == tokenGe
	return func(c *Call) Value {
		x, a, xOK, y, b, yOK := sides.evaluate(c)
		if swapped {
			x, a, xOK, y, b, yOK = y, b, yOK, x, a, xOK
		}
		switch c.line = e.line; {
		case xOK && yOK:
			return x < y || !less && x == y
		case less:
			return c.M.Less(box(x, a, xOK), box(y, b, yOK))
		}
		return c.M.lessOrEqual(box(x, a, xOK), box(y, b, yOK))
	}
}

// operand evaluates an expression to a number, which it need not allocate, or else to v.
type operand func(c *Call) (n float64, v Value, isNumber bool)

func (e *expr) operand() operand {
	if e.unboxed != nil {
		return e.unboxed
	}
	if e.local != nil {
		return e.local.operand()
	}
	if n, ok := e.constant.(float64); ok {
		return func(*Call) (float64, Value, bool) { return n, nil, true }
	}
	get := e.get
	return func(c *Call) (float64, Value, bool) { return unbox(get(c)) }
}

// operands are the two sides of a comparison.
type operands struct {
	l           *expr
	left, right operand
	pin         bool // the left value must stay reachable while the right one is evaluated
}

func newOperands(l, r *expr) *operands {
	return &operands{l: l, left: l.operand(), right: r.operand(), pin: l.needsPin(r)}
}

// evaluate returns the results of the left operand, and then those of the right one.
func (o *operands) evaluate(c *Call) (x float64, a Value, xOK bool, y float64, b Value, yOK bool) {
	x, a, xOK = o.left(c)
	if o.pin {
		c.pin(box(x, a, xOK))
	}
	y, b, yOK = o.right(c)
	if o.pin {
		c.unpin()
	}
	if c.readsLate(o.l) {
		x, a, xOK = o.left(c)
	}
	return x, a, xOK, y, b, yOK
}

func unbox(v Value) (float64, Value, bool) {
	n, ok := v.(float64)
	return n, v, ok
}

func box(n float64, v Value, isNumber bool) Value {
	if isNumber && v == nil {
		return number(n)
	}
	return v
}

func (p *parser) arithmetic(op token, e, l, r *expr) func(c *Call) Value {
	left, right := l.operand(), r.operand()
	if op == '^' {
		p.weight += 8 // it takes as long as that many others
	}
	constant, isConstant := r.constant.(float64)
	e.unboxed = func(c *Call) (float64, Value, bool) {
		x, a, xOK := left(c)
		if !xOK {
			b := c.getAfter(a, true, r.get)
			return unbox(c.arithmetic(op, c.current(l, a), b, l, r, e.line))
		}
		if isConstant && op != '^' {
			return c.M.compute(op, x, constant), nil, true
		}
		y, b, yOK := right(c)
		if c.readsLate(l) {
			x, a, xOK = left(c)
		}
		if !xOK || !yOK {
			return unbox(c.arithmetic(op, box(x, a, xOK), box(y, b, yOK), l, r, e.line))
		}
		if op == '^' {
			c.M.Surcharge(elementarySteps)
		}
		return c.M.compute(op, x, y), nil, true
	}
	return func(c *Call) Value { return box(e.unboxed(c)) }
}

// concat joins from the right, as many texts at a time as follow one another.
func (c *Call) concat(parts []*expr, line int) Value {
	m := c.M
	base := len(m.stack)
	for _, e := range parts {
		v := e.get(c)
		m.Formatted(v)
		m.stack = append(m.stack, v)
	}
	c.line = line
	values := m.stack[base:]
	right := values[len(values)-1]
	for i := len(values) - 2; i >= 0; {
		from := i + 1
		size := 0
		if s, ok := m.ToString(right); ok {
			size = len(s)
			for from > 0 {
				left, ok := m.ToString(values[from-1])
				if !ok {
					break
				}
				size += len(left)
				from--
			}
		}
		if from <= i {
			right = m.join(values[from:i+1], right, size)
			i = from - 1
			continue
		}
		right = c.concatObjects(values[i], right, parts[i], parts[i+1])
		i--
	}
	m.stack = m.stack[:base]
	return right
}

func (m *Machine) join(values []Value, last Value, size int) Value {
	m.Alloc(size)
	var b strings.Builder
	b.Grow(size)
	for _, v := range values {
		s, _ := m.ToString(v)
		b.WriteString(s)
	}
	s, _ := m.ToString(last)
	b.WriteString(s)
	return b.String()
}

// concatObjects asks a metamethod.
func (c *Call) concatObjects(a, b Value, left, right *expr) Value {
	m := c.M
	h := m.metamethod(a, "__concat")
	if h == nil {
		h = m.metamethod(b, "__concat")
	}
	if h != nil {
		return first(m.call(h, []Value{a, b}, &site{}))
	}
	if _, ok := m.ToString(a); ok {
		a, left = b, right
	}
	m.raisef("attempt to concatenate %s", left.describe(a))
	return nil
}
