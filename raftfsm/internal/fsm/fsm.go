package fsm

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/features"
	"coordd/internal/stall"
	"coordd/internal/testhook"
	"coordd/raftfsm/internal/clock"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/storage"
)

// While a group has leases its leader commits an entry at least every LeaseTick. A longer gap
// in the log is therefore an outage, which does not count against leases.
const (
	LeaseTick   = 250           // ms
	maxLeaseGap = 2 * LeaseTick // ms of a gap between entries that count against leases
)

// Hooks connect an FSM to its running replica. They are called on the goroutine that applies.
type Hooks struct {
	Load       func(index uint64, l *raft.Log) error // reads a large entry, of which raft has only a stub
	Failure    func() error                          // not nil once the node has stopped
	Background func(func())                          // runs slow work while entries are applied
	Deliver    func(origin string, start, first uint64, replies [][]byte)
	Applied    func(onlyTicks bool) // after each batch of entries
	Restored   func(entry.Windows)
	Trace      func(testhook.Stage, uint32, [][]byte) // nil outside tests
}

// FSM is the replicated state of one group. Apply, Snapshot and Restore belong to one goroutine;
// the other methods are safe for concurrent use.
type FSM struct {
	Machine Machine
	Clock   clock.Log
	// Filter, if not nil, may empty new commands before they are applied.
	Filter func(index uint64, cmds [][]byte)

	group     uint32
	hooks     Hooks
	versioned VersionedMachine // the same machine, or nil
	ticks     int              // entries that only advanced time
	windows   entry.Windows
	origins   atomic.Value // []string: the keys of windows
	trace     applyTrace
	hashes    hashChain
	applied   index

	logTime     atomic.Int64 // ms
	machineTime atomic.Int64 // logTime, once the machine has applied that entry
	feature     atomic.Int64
	wallOffset  atomic.Int64 // wall time minus log time (ms)
	skipped     atomic.Int64 // see Skipped

	entries, bytes, work          atomic.Int64 // see Backlog
	stateBytes, loadTime, unsaved atomic.Int64
}

// New returns the FSM of an empty machine.
func New(group uint32, m Machine, source clock.Source, hooks Hooks) *FSM {
	f := &FSM{Machine: m, Clock: clock.Log{Source: source}, group: group, hooks: hooks, windows: entry.Windows{}}
	f.versioned, _ = m.(VersionedMachine)
	if traced, ok := m.(TracedMachine); ok {
		traced.OnCommand(f.trace.command)
	}
	f.raiseFeatureVersion(features.V1)
	return f
}

// NewOffline is New for a group that is not running.
func NewOffline(group uint32, m Machine) *FSM {
	return New(group, m, nil, Hooks{
		Failure: func() error { return nil }, Background: func(work func()) { work() },
		Deliver: func(string, uint64, uint64, [][]byte) {}, Applied: func(bool) {}, Restored: func(entry.Windows) {},
	})
}

// Seed positions an offline FSM whose machine got its state in some other way.
func (f *FSM) Seed(index uint64, featureVersion int, logTime, wallOffset int64) {
	f.raiseFeatureVersion(int64(featureVersion))
	f.wallOffset.Store(wallOffset)
	f.setLogTime(logTime)
	f.machineTime.Store(logTime)
	f.applied.set(index)
}

// Applied returns the index of the last entry that was applied.
func (f *FSM) Applied() uint64 { return f.applied.value.Load() }

// AwaitApplied returns a channel that is closed once an index has been applied.
func (f *FSM) AwaitApplied(index uint64) <-chan struct{} { return f.applied.await(index) }

// FeatureVersion returns the group's feature version.
func (f *FSM) FeatureVersion() int { return int(f.feature.Load()) }

// LogTime returns the time (ms) of the last entry.
func (f *FSM) LogTime() int64 { return f.logTime.Load() }

// WallOffset returns wall time minus log time, in ms.
func (f *FSM) WallOffset() int64 { return f.wallOffset.Load() }

// Skipped returns the ms that tests have fast-forwarded. The machine's time is that far ahead of
// the stamps of entries, so that neither clock surveys nor outage detection see the step.
func (f *FSM) Skipped() int64 { return f.skipped.Load() }

// NextDeadline returns the stamp that an entry needs to reach the machine's next deadline, or 0.
func (f *FSM) NextDeadline() int64 { return f.stampFor(f.Machine.NextDeadline()) }

// NextUrgentDeadline is NextDeadline without those that a BatchingMachine lets wait.
func (f *FSM) NextUrgentDeadline() int64 {
	if m, ok := f.Machine.(BatchingMachine); ok {
		return f.stampFor(m.NextUrgentDeadline())
	}
	return f.NextDeadline()
}

func (f *FSM) stampFor(deadline int64) int64 {
	if deadline == 0 {
		return 0
	}
	return max(deadline-f.Skipped(), 1)
}

// HasLeases reports whether an outage would extend any deadline.
func (f *FSM) HasLeases() bool {
	return f.FeatureVersion() >= features.V2 && f.versioned != nil && f.versioned.HasLeases()
}

// Due reports whether the machine has a deadline at or before a log time.
func (f *FSM) Due(now int64) bool {
	next := f.NextDeadline()
	return next != 0 && next <= now
}

// ReadNeedsTick reports whether a read at a log time must wait for another entry. It
// is enough that the log has reached that time: the machine then knows what is due, and its reads wait for that alone.
func (f *FSM) ReadNeedsTick(now int64) bool {
	return f.Due(now) && f.machineTime.Load() < now
}

// Apply applies committed entries. It also takes configuration changes, so that the applied
// index reaches them. An error is fatal.
func (f *FSM) Apply(logs []*raft.Log) error {
	defer f.trace.annotatePanic()
	began, ticks := time.Now(), f.ticks
	for _, l := range logs {
		if err := f.hooks.Failure(); err != nil {
			return err
		}
		if l.Type == raft.LogCommand {
			if err := f.applyEntry(l); err != nil {
				return err
			}
		}
		f.entries.Add(1)
		f.bytes.Add(int64(storage.EntrySize(l)))
	}
	f.work.Add(int64(time.Since(began)))
	f.applied.set(logs[len(logs)-1].Index)
	f.hooks.Applied(f.ticks-ticks == len(logs))
	return nil
}

func (f *FSM) applyEntry(stub *raft.Log) error {
	l, err := storage.Load(stub, f.hooks.Load)
	if err != nil {
		return fmt.Errorf("cannot read entry %d of group %d: %w", stub.Index, f.group, err)
	}
	e, err := entry.Parse(l.Data)
	if err != nil {
		return fmt.Errorf("cannot apply entry %d of group %d: %w; a newer coordd may have written it", l.Index, f.group, err)
	}
	f.adjustClocks(&e)
	switch e.Kind {
	case entry.Tick:
		f.ticks++
	case entry.Feature:
		f.raiseFeatureVersion(e.Value)
	case entry.Skip:
		f.skipped.Store(max(f.Skipped(), e.Value))
	case entry.Forget:
		for _, s := range e.Sections {
			delete(f.windows, s.Origin)
		}
		e.Sections = nil
	}
	f.setLogTime(max(f.LogTime(), e.Now))
	plan, fresh := f.deduplicate(&e)
	if len(f.windows) != len(f.Origins()) {
		f.listOrigins()
	}
	if f.Filter != nil {
		f.Filter(l.Index, fresh)
	}
	if timed, ok := f.Machine.(stall.Timed); ok {
		timed.Stall().Begin()
		defer timed.Stall().EndEntry(timed, fresh)
	}
	f.reached(testhook.Committed, fresh)
	f.trace.begin(l.Index)
	replies := f.Machine.Apply(l.Index, f.LogTime()+f.Skipped(), fresh)
	f.machineTime.Store(f.LogTime())
	f.reached(testhook.Applied, fresh)
	f.hashes.link(l, replies)
	if e.Kind == entry.Checkpoint {
		f.checkpoint(l.Index)
	}
	for _, p := range plan {
		s, w := p.section, p.window
		w.Record(s.Next()-uint64(p.fresh), replies[:p.fresh])
		replies = replies[p.fresh:]
		if first, next := max(s.First, w.Acked), min(s.Next(), w.Next); first < next { // old replies too
			f.hooks.Deliver(s.Origin, s.Start, first, w.Replies[first-w.Acked:next-w.Acked])
		}
	}
	f.trace.end()
	return nil
}

func (f *FSM) reached(stage testhook.Stage, cmds [][]byte) {
	if f.hooks.Trace != nil {
		f.hooks.Trace(stage, f.group, cmds)
	}
}

// Origins returns the origins that have a deduplication window. The slice must not be changed.
func (f *FSM) Origins() []string {
	origins, _ := f.origins.Load().([]string)
	return origins
}

func (f *FSM) listOrigins() { f.origins.Store(slices.Sorted(maps.Keys(f.windows))) }

// admitted is a section that continues or repeats its origin's commands.
type admitted struct {
	section *entry.Section
	window  *entry.Window
	fresh   int // how many of its commands are new
}

// deduplicate returns the new commands of an entry, and counts them as applied.
func (f *FSM) deduplicate(e *entry.Entry) (plan []admitted, fresh [][]byte) {
	plan = make([]admitted, 0, len(e.Sections))
	for i := range e.Sections {
		s := &e.Sections[i]
		w := f.windows.Admit(s)
		if w == nil || s.First > w.Next {
			continue // an earlier start of its node, or a gap that will be filled
		}
		p := admitted{section: s, window: w}
		if s.Next() > w.Next {
			cmds := s.Cmds[w.Next-s.First:]
			p.fresh = len(cmds)
			w.Expect(p.fresh)
			if fresh == nil {
				fresh = cmds
			} else {
				fresh = append(fresh[:len(fresh):len(fresh)], cmds...)
			}
		}
		plan = append(plan, p)
	}
	return plan, fresh
}

func (f *FSM) raiseFeatureVersion(v int64) {
	if v <= f.feature.Load() {
		return
	}
	if f.versioned != nil {
		f.versioned.SetFeatureVersion(int(v))
	}
	f.feature.Store(v)
}

// adjustClocks tells the machine about the outage before e and the wall step in it.
func (f *FSM) adjustClocks(e *entry.Entry) {
	var outage int64
	if f.HasLeases() {
		if outage = e.Now - f.LogTime(); e.Kind != entry.Start {
			outage -= maxLeaseGap
		}
	}
	step := e.Kind == entry.Wall
	if step && e.Value < f.WallOffset() && f.Due(f.LogTime()) {
		step = false // it would revive expired keys that await deletion; the leader retries
	}
	if step {
		f.wallOffset.Store(e.Value)
	}
	if f.versioned != nil && (step || outage > 0) {
		f.versioned.AdjustClocks(max(outage, 0), f.WallOffset())
	}
}

func (f *FSM) setLogTime(ms int64) {
	f.logTime.Store(ms)
	f.Clock.Observe(ms)
}

// index is a log index that only grows, and can be waited for.
type index struct {
	value atomic.Uint64

	mu      sync.Mutex // guards waiters, and is held while value changes
	waiters []indexWaiter
}

type indexWaiter struct {
	index   uint64
	reached chan struct{}
}

func (x *index) set(index uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.value.Store(max(index, x.value.Load()))
	x.waiters = slices.DeleteFunc(x.waiters, func(w indexWaiter) bool {
		if w.index <= index {
			close(w.reached)
		}
		return w.index <= index
	})
}

func (x *index) await(index uint64) <-chan struct{} {
	x.mu.Lock()
	defer x.mu.Unlock()
	reached := make(chan struct{})
	if x.value.Load() >= index {
		close(reached)
	} else {
		x.waiters = append(x.waiters, indexWaiter{index, reached})
	}
	return reached
}
