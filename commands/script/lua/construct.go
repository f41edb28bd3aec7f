package lua

// item is a part of a constructor; those of the list have no key.
type item struct{ key, value *expr }

// constructor is a compiled "{...}".
type constructor struct {
	items          []item
	length, fields int // for which a hashed table is made
}

func newConstructor(items []item) *constructor {
	length, fields := 0, 0
	for i, it := range items {
		if it.key != nil {
			fields++
		} else if i < len(items)-1 || it.value.all == nil {
			length++
		}
	}
	return &constructor{items: items, length: roundSize(length), fields: roundSize(fields)}
}

// roundSize rounds up to four significant bits, which is how Lua's instructions hold a size.
func roundSize(n int) int {
	shift := 0
	for ; n >= 16; shift++ {
		n = (n + 1) / 2
	}
	return n << shift
}

// elementsPerBatch is how many list elements Lua collects before it stores them. Until
// then, an element wins over a later key that says the same.
const elementsPerBatch = 50

// construct makes the table of a constructor.
func (c *Call) construct(k *constructor, line int) Value {
	m := c.M
	if !m.V9 {
		return c.constructV8(k.items, line)
	}
	t := m.newHashedTable(k.length, k.fields)
	c.pin(t)
	base, stored := len(m.stack), 0
	for i, it := range k.items {
		if len(m.stack)-base == elementsPerBatch {
			stored += copy(t.list[stored:], m.stack[base:])
			m.stack = m.stack[:base]
		}
		c.addItem(t, it, i == len(k.items)-1, line)
	}
	if length := stored + len(m.stack) - base; length > len(t.list) {
		m.resize(t, length, len(t.entries))
	}
	copy(t.list[stored:], m.stack[base:])
	m.stack = m.stack[:base]
	c.unpin()
	return t
}

// addItem sets a field, or pushes list elements on the stack.
func (c *Call) addItem(t *Table, it item, last bool, line int) {
	m := c.M
	switch {
	case it.key != nil:
		key := it.key.get(c)
		value := c.getAfter(key, it.key.computed(), it.value.get)
		c.line = line
		m.SetRaw(t, c.current(it.key, key), value)
	case last && it.value.all != nil:
		it.value.all(c)
	default:
		v := it.value.get(c)
		m.stack = append(m.stack, v)
	}
}

// constructV8 is construct up to feature version 8. All list elements are kept until the end.
func (c *Call) constructV8(items []item, line int) Value {
	m := c.M
	t := m.NewTable(0)
	c.pin(t)
	base := len(m.stack)
	for i, it := range items {
		c.addItem(t, it, i == len(items)-1, line)
	}
	if list := m.stack[base:]; len(list) > 0 {
		m.Alloc(sizeValue * len(list))
		entries, before := t.entries, t.list
		t.list = append(m.recycler.list(max(len(list), len(before))), list...)
		if len(before) > len(list) {
			t.list = append(t.list, before[len(list):]...)
		}
		t.entries, t.index = nil, nil
		for _, e := range entries {
			if e.value != nil && t.Get(e.key) == nil {
				m.Set(t, e.key, e.value)
			}
		}
	}
	m.stack = m.stack[:base]
	c.unpin()
	return t
}
