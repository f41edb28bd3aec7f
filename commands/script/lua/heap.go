package lua

import (
	"slices"
	"strings"
)

// heap is the memory account of version 2. Go's collector runs at different times on each
// node, so the machine measures what a program can still reach whenever its allocations
// add up to the limit.
type heap struct {
	held     int      // bytes outside the program's values; see Hold
	mark     uint32   // number of the last measurement
	resumers []frames // of those that wait for a coroutine
}

// frames are the calls under way in one thread.
type frames struct {
	stack []Value
	top   *Call
}

// Hold counts n bytes that stay in use until the program ends, or releases them if n is
// negative. It requires V2.
func (m *Machine) Hold(n int) {
	m.held += n
	if m.bytes -= n; m.bytes < 0 {
		m.collect(0)
	}
}

// reserve counts n bytes that are about to be allocated.
func (m *Machine) reserve(n int) {
	if n < 0 || n > m.limits.Bytes {
		m.Abort(byteLimitText)
	}
	if m.recycler.on && m.limits.Bytes-m.bytes+n > recycledBytes {
		m.recycler = recycler{}
	}
	if m.bytes -= n; m.bytes < 0 {
		m.collect(n)
	}
	// What Go code is building cannot be reached yet.
	switch c := m.top; {
	case c == nil:
		m.held += n
	case c.fn.native != nil:
		c.building += n
	}
}

// collect ends the program unless what it uses and n more bytes fit the limit.
func (m *Machine) collect(n int) {
	m.mark++
	w := heapWalk{mark: m.mark, bytes: m.held + n}
	for _, e := range m.Globals.entries {
		if t, ok := e.value.(*Table); ok { // KEYS and ARGV can be changed
			w.value(t)
		}
	}
	w.frames(frames{m.stack, m.top})
	for _, f := range m.resumers {
		w.frames(f)
	}
	m.threads = slices.DeleteFunc(m.threads, func(t *Thread) bool { return t.status == "dead" })
	for _, t := range m.threads {
		w.bytes += sizeThread + sizeDepth*t.deepest
		w.value(t.fn)
		if t.status == "suspended" {
			w.frames(frames{t.stack, t.top})
		}
	}
	w.finish()
	if w.bytes > m.limits.Bytes {
		m.Abort(byteLimitText)
	}
	// Some slack keeps a program near the limit from being measured all the time.
	m.bytes = max(m.limits.Bytes-w.bytes, m.limits.Bytes/8)
	m.Step(w.visited)
}

// heapWalk adds up the sizes of reachable values.
type heapWalk struct {
	mark           uint32
	bytes, visited int
	pending        []Value // marked, but their contents are not counted yet
}

// frames visits a thread. A call's variables are read from its slots: their place on the
// stack is stale if the stack has moved, which depends on earlier programs.
func (w *heapWalk) frames(f frames) {
	end := len(f.stack)
	w.bytes += sizeValue * end
	for c := f.top; c != nil; c = c.prev {
		w.bytes += c.building
		w.value(c.fn)
		w.values(c.slots)
		w.values(c.pinned)
		if c.fn.native == nil {
			w.bytes += sizeValue * len(c.Args)
			w.values(c.Args)
		}
		w.values(f.stack[c.base+len(c.slots) : end])
		end = c.base
	}
}

func (w *heapWalk) values(values []Value) {
	for _, v := range values {
		w.value(v)
	}
}

// value counts a string once for each reference, because nodes differ in which strings
// share their bytes. Libraries belong to all machines and are never marked.
func (w *heapWalk) value(v Value) {
	w.visited++
	switch x := v.(type) {
	case float64, inNumbers:
		w.bytes += 8
	case string:
		w.bytes += sizeValue + len(x)
	case *Thread:
		w.bytes += 2 * sizeTable
	case *cell:
		w.reach(v, &x.mark)
	case *Table:
		if x != nil && !x.readonly {
			w.reach(v, &x.mark)
		}
	case *Function:
		if x.proto != nil || x.up != nil {
			w.reach(v, &x.mark)
		}
	}
}

func (w *heapWalk) reach(v Value, mark *uint32) {
	if *mark != w.mark {
		*mark = w.mark
		w.pending = append(w.pending, v)
	}
}

func (w *heapWalk) finish() {
	for len(w.pending) > 0 {
		last := len(w.pending) - 1
		v := w.pending[last]
		w.pending = w.pending[:last]
		switch v := v.(type) {
		case *cell:
			w.bytes += sizeCell
			w.value(v.v)
		case *Function:
			w.bytes += sizeFunction + 8*len(v.up)
			for _, c := range v.up {
				w.value(c)
			}
		case *Table:
			w.bytes += sizeBareTable + sizeValue*cap(v.list) + sizeOfEntries(cap(v.entries))
			w.value(v.meta)
			w.values(v.list)
			for _, e := range v.entries {
				w.value(e.key)
				w.value(e.value)
			}
		}
	}
}

func sizeOfEntries(room int) int {
	if room <= few { // no index
		return 2 * sizeValue * room
	}
	return sizeEntry * room
}

// pin keeps a value that only Go code refers to in the account, until unpin.
func (c *Call) pin(v Value) { c.pinned = append(c.pinned, v) }

func (c *Call) unpin() {
	last := len(c.pinned) - 1
	c.pinned[last], c.pinned = nil, c.pinned[:last]
}

// computed reports whether e is more than a constant or a variable.
func (e *expr) computed() bool { return e.kind == isValue || e.kind == isField }

// needsPin reports whether e may yield the only reference to a value, while a later
// operand may allocate.
func (e *expr) needsPin(later ...*expr) bool {
	return e.computed() && slices.ContainsFunc(later, (*expr).computed)
}

// getAfter evaluates an operand. If pin is set, the earlier one is counted meanwhile.
func (c *Call) getAfter(earlier Value, pin bool, get func(c *Call) Value) Value {
	if !pin {
		return get(c)
	}
	c.pin(earlier)
	v := get(c)
	c.unpin()
	return v
}

// Substring returns part, which is a slice of whole. A small part of a long string is
// copied, or it would keep memory in use that is not counted.
func (m *Machine) Substring(whole, part string) string {
	const short = 128
	if !m.V2 || len(whole) <= short || len(part) > len(whole)/2 {
		return part
	}
	m.Alloc(len(part))
	return strings.Clone(part)
}
