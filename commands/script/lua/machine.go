package lua

// Limits are what one run of a program may take. All nodes of a cluster must
// have the same, for a program that stops at one stops at all.
type Limits struct {
	// Steps counts statements and the parts of expressions, and what library
	// functions do in proportion to their arguments.
	Steps int
	// Bytes counts what is in use. Without Machine.V2 it counts all that is made.
	Bytes int
}

// How deep functions may call one another, as in Lua 5.1.
const (
	maxCalls   = 20000 // functions of the program
	maxNatives = 200   // library functions that call back, metamethods, coroutines
)

// Machine runs programs, one at a time. After Reset nothing of a program is
// left in it. It is used by one goroutine at a time.
type Machine struct {
	// Globals are what programs see by name. They and all tables in them are
	// read-only for programs; the host fills them.
	Globals *Table
	// Rand gives random numbers below 2^31 to math.random.
	Rand func() int
	// RefundedSteps, if set, returns the steps that the host has given back with Spend during this
	// run. It keeps os.clock from running backwards.
	RefundedSteps func() int
	// Host is the host's own, for its library functions.
	Host any
	// Kept is what libraries keep during a run of a program.
	Kept map[string]any
	// V2 selects the rules of feature version 2 from the next Reset on.
	V2 bool
	// V9 selects the results of feature version 9, which are Redis's where earlier ones differ. It requires V2.
	V9 bool

	rules
	heap
	recycler recycler
	strings  *Table // metatable of strings
	steps    int
	later    int // steps beyond those, after alarm
	alarm    func()
	bytes    int
	limits   Limits
	seed     *uint64 // of math.random, once the program has set it

	serials       uint32 // how many objects tostring has numbered
	sharedSerials map[Value]*uint32

	stack []Value // arguments and variables of the calls under way
	rets  []Value // results of the last call, until the next one
	top   *Call
	free  *Call // a list of those that are done

	thread  *Thread // that runs, nil: the main program
	threads []*Thread
	depths         // of what runs, without those that wait for it
	below   depths // of those that wait for it
}

// NewMachine makes a machine with Lua's own libraries.
func NewMachine() *Machine {
	m := &Machine{rules: rulesV1, steps: 1 << 30, bytes: 1 << 30}
	m.openBase()
	return m
}

// Reset makes the machine ready for another program: all that the last one has
// left is let go of. Coroutines that have not ended end now.
func (m *Machine) Reset(limits Limits) {
	for _, t := range m.threads {
		t.kill()
	}
	const keep = 512 // values, all of which each Reset clears
	if cap(m.stack) > keep {
		m.stack = nil
	}
	if cap(m.rets) > keep {
		m.rets = nil
	}
	clear(m.stack[:cap(m.stack)])
	clear(m.rets[:cap(m.rets)])
	m.stack, m.rets = m.stack[:0], m.rets[:0]
	m.limits, m.steps, m.bytes = limits, limits.Steps, limits.Bytes
	m.later, m.alarm = 0, nil
	m.threads, m.thread, m.top, m.seed = nil, nil, nil, nil
	if len(m.Kept) > 0 {
		clear(m.Kept)
	}
	m.depths, m.below = depths{}, depths{}
	m.serials, m.sharedSerials = 0, nil
	m.rules, m.heap = rulesV1, heap{}
	if m.V2 {
		m.rules = rulesV2
	}
}

// Step counts n units of a library's work, such as comparisons or tokens, and ends the
// program when it has taken too many steps.
func (m *Machine) Step(n int) { m.Spend(n * m.unitSteps) }

// Spend counts n steps, and ends the program when it has taken too many.
func (m *Machine) Spend(n int) {
	if m.steps -= n; m.steps < 0 {
		m.outOfSteps()
	}
}

// After makes the program call f once it has taken so many steps. It must directly follow Reset.
func (m *Machine) After(steps int, f func()) {
	m.later, m.alarm = max(0, m.steps-steps), f
	m.steps -= m.later
}

func (m *Machine) outOfSteps() {
	if m.steps, m.later = m.steps+m.later, 0; m.steps < 0 {
		m.Abort(stepLimitText)
	}
	m.alarm()
}

// copied counts arguments or results that are passed on: there may be many.
func (m *Machine) copied(values int) { m.Step(values / 4) }

// Alloc counts n bytes before they are made, and ends the program when they
// are too many. Making them takes time as well.
func (m *Machine) Alloc(n int) {
	if m.V2 {
		m.reserve(n)
		m.Spend(allocSteps + n/allocBytesPerStep)
		return
	}
	if m.bytes -= n; m.bytes < 0 || n < 0 {
		m.bytes = min(m.bytes, -1)
		m.Abort(byteLimitText)
	}
	const perStep = 64
	m.Step(n / perStep)
}

// Used tells what the program has taken so far.
func (m *Machine) Used() Limits {
	return Limits{Steps: m.limits.Steps - m.steps - m.later, Bytes: m.limits.Bytes - m.bytes}
}

// Load makes a function of a program.
func (m *Machine) Load(p *Program) *Function {
	f := m.recycler.function()
	f.proto = p.main
	return f
}

// Protect runs f, which uses the machine. An error of Lua's is returned, a limit
// among them; a panic of Go's passes through.
func (m *Machine) Protect(f func()) (failed *Error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case *Error:
			failed = r
		default:
			panic(r)
		}
	}()
	f()
	return nil
}

// Call calls a function. The results are valid until the next call. An error is
// a panic, which Protect catches.
func (m *Machine) Call(fn Value, args ...Value) []Value { return m.call(fn, args, nil) }
