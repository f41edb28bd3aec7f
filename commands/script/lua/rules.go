package lua

// rules are the bounds and costs that differ between feature versions. They decide where
// a program stops, so those of a released version must not change.
type rules struct {
	callLimit    int // nested functions of the program
	nativeLimit  int // nested calls from Go
	resumeLevels int // what resuming a coroutine adds to those, beside calling its function
	depthLimit   int // calls and nested expressions, which protects Go's stack
	stackLimit   int // arguments and variables of all calls
	sizeLimit    int // of a program that is loaded
	matchLimit   int // nested matches of a pattern, which protects Go's stack

	unitSteps      int // for a unit of Machine.Step
	loopSteps      int // for an iteration
	nativeSteps    int // for calling a library function
	callSteps      int // for calling a function of the program
	lookupSteps    int // for using a string as a table key
	formatSteps    int // for printing a number
	stepsPerSecond float64
}

var rulesV1 = rules{
	callLimit: maxCalls, nativeLimit: maxNatives, resumeLevels: 1,
	depthLimit: 300_000, stackLimit: 1 << 20, sizeLimit: MaxSizeV1, matchLimit: 20_000,
	unitSteps: 1, loopSteps: 1, nativeSteps: 1, stepsPerSecond: 1e8,
}

// In version 2 a step is work that takes Redis at least about a nanosecond, so that one
// limit admits a second of any kind of work. os.clock follows this slower interpreter.
var rulesV2 = rules{
	callLimit: maxCalls - 1, nativeLimit: maxNatives - 1,
	depthLimit: 1 << 20, stackLimit: 250 * maxCalls, sizeLimit: MaxSizeV2, matchLimit: 200_000,
	unitSteps: 4, loopSteps: 3, nativeSteps: 14, callSteps: 20, lookupSteps: 5, formatSteps: 140, stepsPerSecond: 2.5e8,
}

// What Alloc costs in version 2. This also bounds the total that a program allocates.
const (
	allocSteps        = 8
	allocBytesPerStep = 2
)

// How many expressions and statements a program may have in each feature version.
const (
	MaxSizeV1 = 200_000
	MaxSizeV2 = 2_000_000
)

// MaxResults is how many values a library function may return.
func (c *Call) MaxResults() int {
	const cStack, v1 = 8000, 7990 // LUAI_MAXCSTACK, which includes the arguments
	if !c.M.V2 {
		return v1
	}
	return cStack - len(c.Args)
}

// overflow reports that a stack has reached a bound that Lua itself does not have.
func (m *Machine) overflow() {
	if m.V2 {
		m.Abort("stack overflow")
	}
	m.raisef("stack overflow")
}

// Surcharges, in steps.
const (
	elementarySteps = 50 // for a power, logarithm, sine and the like
	captureSteps    = 60 // for returning a match
	parseSteps      = 40 // for converting a string to a number
	ipairsSteps     = 10 // for an iteration of ipairs
	trySteps        = 30 // for a protected call
)

// Surcharge counts n steps in version 2 only.
func (m *Machine) Surcharge(n int) {
	if m.V2 {
		m.Spend(n)
	}
}

// Formatted counts the work of converting v to a string.
func (m *Machine) Formatted(v Value) {
	if _, ok := v.(float64); ok {
		m.steps -= m.formatSteps
	}
}
