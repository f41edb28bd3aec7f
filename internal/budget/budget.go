// Package budget counts the work and memory of one request, and stops it at its limits.
//
// Handlers do not check limits. The store charges for each element that they read or write, and the
// reply builder for what they return. A charge beyond a limit unwinds the stack to Catch, whose
// caller undoes the request.
//
// Replicas must refuse the same requests, so in apply no charge may depend on node-local state, and
// all prices are part of feature version 4.
package budget

import "math"

// Prices in steps, of about 2 ns each.
const (
	commandSteps    = 100
	argumentSteps   = 20
	visitSteps      = 8
	keepSteps       = 60 // to put a visited element into a slice or map
	lookupSteps     = 120
	writeSteps      = 250
	bytesPerStep    = 16
	newBytesPerStep = 8
)

const (
	// keptBytes is the working memory that is assumed for a visited element.
	keptBytes = 96
	// storedWeight makes new data count double, because it outlasts the request.
	storedWeight = 2
	// SlowSteps and slowBytes are where a Monitor learns that a request is slow.
	SlowSteps, slowBytes = 2_500_000, 2 << 20
	// Shares is the multiple of request-max-memory that a request may allocate in all.
	Shares = 4
)

// Limits are what a request may use.
type Limits struct{ Steps, Bytes int }

// Exceeded says which limit has stopped a request.
type Exceeded uint8

// The limits.
const (
	None Exceeded = iota
	Steps
	Memory
)

// A Monitor is told when a request becomes expensive. Its methods may be called repeatedly.
type Monitor interface {
	Slow()
	// Large follows Slow once the request has used one of its Shares.
	Large()
}

// Account has the charges of a request. They count only between Open and Close, and never on a nil
// Account. A copy can be assigned back to return to an earlier state.
type Account struct {
	Steps   int
	Working int // bytes of replies and temporary structures
	Stored  int // bytes of data added and not removed again
	Effects int // bytes that stay until the log entry ends
	Monitor Monitor

	Refunds Refunds

	limits   Limits
	alarm    Limits // beyond which check runs
	open     bool
	counting bool // open and not paused
	keeps    bool // the running command may keep the elements that it visits
}

// Open starts counting, or changes the limits. Earlier charges count against them.
func (a *Account) Open(l Limits) {
	a.limits, a.alarm, a.open, a.counting = l, l, true, true
	if a.Monitor != nil {
		a.alarm = Limits{min(l.Steps, SlowSteps), min(l.Bytes, slowBytes)}
	}
}

// Close stops counting.
func (a *Account) Close() { a.open, a.counting = false, false }

// IsOpen reports whether a request is running under limits.
func (a *Account) IsOpen() bool { return a.open }

// Limits returns those given to Open.
func (a *Account) Limits() Limits { return a.limits }

// Counting reports whether charges count now.
func (a *Account) Counting() bool { return a != nil && a.counting }

// SetCounting pauses or resumes an open Account, and returns the previous setting.
func (a *Account) SetCounting(on bool) (was bool) {
	was, a.counting = a.counting, on && a.open
	return was
}

// Bytes returns the memory that counts against the limit.
func (a *Account) Bytes() int { return a.Working + a.Effects + storedWeight*a.Stored }

// Available returns how many more bytes the request may allocate.
func (a *Account) Available() int {
	if !a.Counting() {
		return math.MaxInt
	}
	return a.limits.Bytes - a.Bytes()
}

// BeginCommand charges for a command with so many arguments. Unless it is streaming, each element that it
// visits is assumed to take working memory.
func (a *Account) BeginCommand(args int, streaming bool) {
	a.keeps = !streaming
	a.Spend(commandSteps + args*argumentSteps)
}

// Spend charges steps.
func (a *Account) Spend(steps int) {
	if a.Counting() {
		a.charge(steps, 0)
	}
}

// Allocate charges for working memory before it is allocated. A negative size returns it.
func (a *Account) Allocate(bytes int) {
	if a.Counting() {
		a.charge(max(bytes, 0)/newBytesPerStep, bytes)
	}
}

// Read charges for passing over text.
func (a *Account) Read(bytes int) { a.Spend(bytes / bytesPerStep) }

// Lookup charges for finding an element by a name of so many bytes, or by its position.
func (a *Account) Lookup(bytes int) { a.Spend(lookupSteps + bytes/bytesPerStep) }

// Visit charges for an element of so many bytes that an iterator yields.
func (a *Account) Visit(bytes int) {
	switch {
	case !a.Counting():
	case a.keeps:
		a.charge(visitSteps+keepSteps+bytes/bytesPerStep, keptBytes)
	default:
		a.charge(visitSteps, 0)
	}
}

// Write charges for changing an element, by which the data grows or shrinks.
func (a *Account) Write(growth int) { a.write(growth, 1) }

// Copy is Write for a whole key, with any number of elements.
func (a *Account) Copy(bytes int) { a.write(bytes, math.MaxInt) }

func (a *Account) write(growth, elements int) {
	if a == nil || !a.open {
		return
	}
	a.Refunds.add(growth, elements, a.counting)
	if a.counting {
		a.Stored = max(0, a.Stored+growth)
		a.charge(writeSteps+max(growth, 0)/newBytesPerStep, 0)
	}
}

// Remove is Write for removing elements of so many bytes in all.
func (a *Account) Remove(elements, bytes int) {
	if a.Counting() {
		a.refund(a.Refunds.remove(elements))
	}
	a.Write(-bytes)
}

// Prepay returns the steps for an element that the running command is about to remove, and reports
// whether that is prepaid.
func (a *Account) Prepay() bool {
	prepaid := a.Counting() && a.Refunds.prepaid(1) == 1
	if prepaid {
		a.refund(1)
	}
	return prepaid
}

func (a *Account) refund(elements int) { a.Steps = max(0, a.Steps-elements*RefundSteps) }

// ExpectSlow announces long work that is not charged as it goes.
func (a *Account) ExpectSlow() {
	if a.limits.Steps < SlowSteps {
		a.Spend(SlowSteps)
	}
	if a.Monitor != nil {
		a.Monitor.Slow()
	}
}

func (a *Account) charge(steps, bytes int) {
	a.Steps += steps
	if a.Working += bytes; a.Steps > a.alarm.Steps || a.Bytes() > a.alarm.Bytes {
		a.check()
	}
}

func (a *Account) check() {
	switch {
	case a.Bytes() > a.limits.Bytes:
		panic(Memory)
	case a.Steps > a.limits.Steps:
		panic(Steps)
	}
	a.Monitor.Slow()
	if a.alarm = (Limits{a.limits.Steps, a.limits.Bytes / Shares}); a.Bytes() > a.alarm.Bytes {
		a.Monitor.Large()
		a.alarm = a.limits
	}
}

// Catch calls run, and returns the limit that stopped it, if any.
func Catch(run func()) (exceeded Exceeded) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case Exceeded:
			exceeded = r
		default:
			panic(r)
		}
	}()
	run()
	return None
}
