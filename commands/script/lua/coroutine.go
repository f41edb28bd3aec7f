package lua

import (
	"iter"
	"slices"
)

// Thread is a coroutine. It has a stack of its own, ours and Go's: iter.Pull
// gives it one without a second thread of execution.
type Thread struct {
	fn     Value
	status string
	by     *Thread // who has resumed it

	in, out []Value // what is handed over
	failed  *Error
	resume  func() (struct{}, bool)
	stop    func()
	yield   func(struct{}) bool

	stack   []Value
	top     *Call
	own     depths // of what it has under way, while it does not run
	deepest int    // how deep it has been, as far as that is counted
	serial  uint32
}

// killed unwinds a coroutine that is given up.
type killed struct{}

// sizeThread is what a coroutine takes at least: two stacks.
const sizeThread = 12 << 10

var coroutineLibrary = Library(map[string]func(c *Call){
	"create": coroutineCreate, "resume": coroutineResume, "running": coroutineRunning,
	"status": coroutineStatus, "wrap": coroutineWrap, "yield": coroutineYield,
}, nil)

// newThread makes a coroutine of a function.
func (c *Call) newThread() *Thread {
	m := c.M
	fn := c.Func(1)
	if fn.native != nil {
		c.ArgError(1, "Lua function expected")
	}
	m.allocStack(sizeThread)
	t := &Thread{fn: fn, status: "suspended"}
	m.threads = append(m.threads, t)
	return t
}

// start gives it its stack when it is first resumed.
func (m *Machine) start(t *Thread) {
	t.resume, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			switch r := recover().(type) {
			case nil, killed:
			case *Error:
				t.failed = r
			default:
				panic(r)
			}
			t.status = "dead"
		}()
		t.yield = yield
		t.out = slices.Clone(m.call(t.fn, t.in, nil))
	})
}

// kill ends a coroutine that nobody will resume any more.
func (t *Thread) kill() {
	if t.stop != nil && t.status != "dead" {
		t.stop()
	}
}

// depths are how deep calls go. Each coroutine counts its own: it may go on at
// another depth than it was left at, and what its calls have noted stays right.
type depths struct{ calls, natives, depth int }

// switchTo runs a coroutine until it yields, ends or fails. What it has under
// way counts for how deep calls may go.
func (m *Machine) switchTo(t *Thread, args []Value) ([]Value, *Error) {
	if t.status != "suspended" {
		return nil, &Error{Value: "cannot resume " + t.status + " coroutine"}
	}
	if m.below.natives+m.natives+t.own.natives >= maxNatives {
		m.raisef("C stack overflow")
	}
	m.setAside("normal")
	t.by, m.thread = m.thread, t
	stack, top, own, below := m.stack, m.top, m.depths, m.below
	m.stack, m.top, m.depths = t.stack, t.top, t.own
	m.below = depths{below.calls + own.calls, below.natives + own.natives + m.resumeLevels, below.depth + own.depth}
	if m.V2 && t.by == nil {
		m.below.natives-- // Lua lets coroutines nest one level deeper than other calls
	}
	t.in, t.status = args, "running"
	if t.resume == nil {
		m.start(t)
	}
	m.steps -= 2 * m.callSteps
	m.resumers = append(m.resumers, frames{stack, top})
	t.resume()
	m.resumers = slices.Delete(m.resumers, len(m.resumers)-1, len(m.resumers))
	t.stack, t.top = m.stack, m.top
	out := t.out
	t.in, t.out = nil, nil
	if t.status == "dead" {
		t.fn, t.stack, t.top = nil, nil, nil
	}
	fallen := m.depth
	m.stack, m.top, m.depths, m.below = stack, top, own, below
	if m.thread = t.by; m.thread != nil {
		m.thread.status = "running"
	}
	if err := t.failed; err != nil {
		t.failed = nil
		if err.Limit {
			panic(err)
		}
		m.unwound(fallen)
		return nil, err
	}
	return out, nil
}

// setAside notes what the running coroutine, if it is one, has under way.
func (m *Machine) setAside(status string) {
	t := m.thread
	if t == nil {
		return
	}
	t.own = m.depths
	t.status = status
}

// stretch counts the stacks of the running coroutine, if it is one, when it gets
// deeper than ever: it keeps them while it waits.
func (m *Machine) stretch(depth int) {
	t := m.thread
	if t == nil || depth <= t.deepest {
		return
	}
	depth = max(depth, 2*t.deepest) // stacks double
	m.allocStack(sizeDepth * (depth - t.deepest))
	t.deepest = depth
}

// allocStack is Alloc for a coroutine's stacks, which the memory account finds by itself.
func (m *Machine) allocStack(n int) {
	if !m.V2 {
		m.Alloc(n)
		return
	}
	if m.bytes -= n; m.bytes < 0 {
		m.collect(n)
	}
	const bytesPerStep = 32
	m.Spend(n / bytesPerStep)
}

// Deep counts the stack of a library function that goes so many of Go's calls
// deep: a coroutine keeps it.
func (c *Call) Deep(calls int) { c.M.stretch(c.M.depth + calls) }

func coroutineCreate(c *Call) { c.Return(c.newThread()) }

func coroutineResume(c *Call) {
	t, ok := c.Arg(1).(*Thread)
	if !ok {
		c.ArgError(1, "coroutine expected")
	}
	results, err := c.M.switchTo(t, slices.Clone(c.Args[1:]))
	if err != nil {
		c.Return(false, err.Value)
		return
	}
	c.Return(append([]Value{true}, results...)...)
}

func coroutineWrap(c *Call) {
	t := c.newThread()
	c.Return(&Function{native: func(c *Call) {
		results, err := c.M.switchTo(t, slices.Clone(c.Args))
		if err != nil {
			if s, ok := c.M.ToString(err.Value); ok {
				err.Value = c.M.located(1, s)
			}
			c.Throw(err.Value)
		}
		c.Return(results...)
	}})
}

func coroutineYield(c *Call) {
	t := c.M.thread
	calledFromGo := c.M.natives > 1 // the first is the coroutine's own function
	if t == nil || calledFromGo && c.M.V9 {
		c.M.raisef("attempt to yield across metamethod/C-call boundary")
	}
	t.out = slices.Clone(c.Args)
	c.M.setAside("suspended")
	if !t.yield(struct{}{}) {
		panic(killed{})
	}
	c.Return(t.in...)
}

func coroutineStatus(c *Call) {
	t, ok := c.Arg(1).(*Thread)
	if !ok {
		c.ArgError(1, "coroutine expected")
	}
	c.Return(t.status)
}

func coroutineRunning(c *Call) {
	if c.M.thread == nil {
		c.Return(nil)
		return
	}
	c.Return(c.M.thread)
}
