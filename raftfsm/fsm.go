package raftfsm

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/storage"
)

// Machine is the state behind the log of one group. Apply and Restore are never
// run side by side; NextDeadline may be called at any time.
type Machine interface {
	// Apply runs the commands of entry index at log time now (ms), in order, and
	// returns their replies, one each. A command of no bytes does nothing and is
	// answered with no bytes. It must not keep cmds, and must do the same on
	// every node. With no commands it does what the passing of time asks for.
	Apply(index uint64, now int64, cmds [][]byte) [][]byte
	// Freeze returns at once with a view that stays as it is while later entries
	// are applied.
	Freeze() Frozen
	// Restore replaces the state by what a Frozen has written.
	Restore(r io.Reader) error
	// NextDeadline is the log time (ms) at which time alone changes something; 0: never.
	NextDeadline() int64
}

// VersionedMachine is a Machine that follows its group's feature version and clocks.
type VersionedMachine interface {
	Machine
	// SetFeatureVersion is called with 1 on the empty machine, and before the Apply of
	// each entry that raises the version. Snapshots of the machine must record it.
	SetFeatureVersion(v int)
	// AdjustClocks takes effect with the next Apply: outage ms of the log time that it
	// advances do not count against leases, and wall time is log time plus wallOffset.
	AdjustClocks(outage, wallOffset int64)
	// HasLeases reports whether an outage would extend any deadline. It may be called
	// at any time.
	HasLeases() bool
}

// Frozen is a view of a Machine at one index.
type Frozen interface {
	WriteTo(w io.Writer) (int64, error)
	// Hash is the same on all nodes for the same state.
	Hash() uint64
	Release()
}

// fsm fits a Machine to raft: it unpacks entries, answers what was applied
// before from its windows, keeps the chained hash, and tells who waits.
type fsm struct {
	group     *Group
	machine   Machine
	versioned VersionedMachine // the same machine, or nil

	// Only raft's goroutine for the state machine touches these.
	windows windows
	digest  *xxhash.Digest
	now     int64 // log time
	refused error // why the snapshot at start could not be restored
	trace   applyTrace
	skipper *skipper // nil unless the replay is offline

	marks      marks
	applied    readyIndex
	logTime    atomic.Int64
	feature    atomic.Int64 // the group's feature version
	wallOffset atomic.Int64 // wall time minus log time (ms)
	entries    atomic.Int64 // since the last snapshot
	bytes      atomic.Int64 // the same
	work       atomic.Int64 // the same; time spent applying them (ns)
	stateBytes atomic.Int64 // size of the last snapshot

	unsavedBytes atomic.Int64 // of log that only a running or failed snapshot covers
}

func newFSM(g *Group, m Machine) *fsm {
	f := &fsm{group: g, machine: m, windows: windows{}, digest: xxhash.New()}
	f.versioned, _ = m.(VersionedMachine)
	if traced, ok := m.(TracedMachine); ok {
		traced.OnCommand(f.trace.command)
	}
	f.raiseFeatureVersion(featureV1)
	return f
}

func (f *fsm) raiseFeatureVersion(v int64) {
	if v <= f.feature.Load() {
		return
	}
	if f.versioned != nil {
		f.versioned.SetFeatureVersion(int(v))
	}
	f.feature.Store(v)
}

// apply applies committed entries. It also takes configuration changes, so that the
// applied index reaches them. An error is fatal.
func (f *fsm) apply(logs []*raft.Log) error {
	defer f.trace.annotatePanic()
	began := time.Now()
	for _, l := range logs {
		if err := f.group.node.failure(); err != nil {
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
	f.group.afterApply()
	return nil
}

// planned is what one section of an entry comes to.
type planned struct {
	section *section
	window  *window
	fresh   int // how many of its commands are new
}

func (f *fsm) applyEntry(stub *raft.Log) error {
	l, err := storage.Load(stub, f.group.logs.GetLog)
	if err != nil {
		return fmt.Errorf("cannot read entry %d of group %d: %w", stub.Index, f.group.ID, err)
	}
	e, err := parseEntry(l.Data)
	if err != nil {
		return fmt.Errorf("cannot apply entry %d of group %d: %w; a newer coordd may have written it", l.Index, f.group.ID, err)
	}
	f.adjustClocks(&e)
	if e.kind == featureEntry {
		f.raiseFeatureVersion(e.value)
	}
	f.setLogTime(max(f.now, e.now))
	plan, fresh := f.plan(&e)
	if f.skipper != nil {
		f.skipper.filter(l.Index, fresh)
	}
	f.trace.begin(l.Index)
	replies := f.machine.Apply(l.Index, f.now, fresh)
	f.link(l, replies)
	if e.kind == checkpointEntry {
		f.group.checkpoint(l.Index, f.machine.Freeze())
	}
	for _, p := range plan {
		p.window.answer(p.section.next()-uint64(p.fresh), replies[:p.fresh])
		replies = replies[p.fresh:]
		f.deliver(p)
	}
	f.trace.end()
	return nil
}

// plan finds out which commands of an entry are new, and counts them as applied.
func (f *fsm) plan(e *entry) ([]planned, [][]byte) {
	plan := make([]planned, 0, len(e.sections))
	var fresh [][]byte
	for i := range e.sections {
		s := &e.sections[i]
		w := f.windows.admit(s)
		if w == nil || s.first > w.next {
			continue // an earlier start of its node, or a gap that will be filled
		}
		p := planned{section: s, window: w}
		if s.next() > w.next {
			cmds := s.cmds[w.next-s.first:]
			p.fresh = len(cmds)
			w.expect(p.fresh)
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

// deliver hands the replies of a section, new and old, to those who wait.
func (f *fsm) deliver(p planned) {
	s, w := p.section, p.window
	first, next := max(s.first, w.acked), min(s.next(), w.next)
	if first < next {
		f.group.deliver(s.origin, s.start, first, w.replies[first-w.acked:next-w.acked])
	}
}

// link chains the entry and its replies to all that came before: nodes that
// agree here agree on everything so far.
func (f *fsm) link(l *raft.Log, replies [][]byte) {
	var head [16]byte
	binary.BigEndian.PutUint64(head[:], f.marks.last())
	binary.BigEndian.PutUint64(head[8:], l.Index)
	f.digest.Reset()
	_, _ = f.digest.Write(head[:])
	_, _ = f.digest.Write(l.Data)
	for _, r := range replies {
		_, _ = f.digest.Write(r)
	}
	f.marks.add(l.Index, f.digest.Sum64())
}

// snapshotVersion opens the part of a snapshot that is the fsm's own. Version 2 adds
// the feature version and the wall offset. A group writes the number of its feature version.
const snapshotVersion = storage.SnapshotVersion

// snapshot is what Snapshot returns: it is written while entries are applied.
type snapshot struct {
	header  []byte
	state   Frozen
	applied func() uint64
	size    *atomic.Int64 // receives the size of the state
}

// Snapshot implements raft.FSM; it does not depend on the size of the state.
func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	f.entries.Store(0)
	f.unsavedBytes.Add(f.bytes.Swap(0))
	f.work.Store(0)
	index, chain := f.marks.latest()
	h := []byte{1}
	if feature := f.feature.Load(); feature > featureV1 {
		h = binary.AppendUvarint([]byte{byte(feature)}, uint64(feature))
		h = binary.AppendUvarint(h, uint64(f.wallOffset.Load()))
	}
	h = binary.AppendUvarint(h, uint64(f.now))
	h = binary.AppendUvarint(h, f.applied.value.Load())
	h = binary.AppendUvarint(h, index)
	h = binary.BigEndian.AppendUint64(h, chain)
	h = f.windows.append(h)
	return &snapshot{header: h, state: f.machine.Freeze(), applied: f.applied.value.Load, size: &f.stateBytes}, nil
}

// Persist implements raft.FSMSnapshot.
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	w := storage.NewSnapshotWriter(sink, s.applied)
	defer w.Close()
	size, err := headerSize(uint64(len(s.header)))
	if err != nil {
		return err
	}
	if _, err := w.Write(size); err != nil {
		return err
	}
	if _, err := w.Write(s.header); err != nil {
		return err
	}
	n, err := s.state.WriteTo(w)
	if err == nil {
		s.size.Store(n)
	}
	return err // raft closes or cancels the sink
}

// headerSize is what stands before the header of a snapshot.
func headerSize(n uint64) ([]byte, error) {
	if n > math.MaxUint32 {
		return nil, fmt.Errorf("unacknowledged replies make the snapshot header %d bytes long, which exceeds the 4 GiB limit", n)
	}
	return binary.BigEndian.AppendUint32(nil, uint32(n)), nil
}

// Release implements raft.FSMSnapshot.
func (s *snapshot) Release() { s.state.Release() }

// Restore implements raft.FSM.
func (f *fsm) Restore(r io.ReadCloser) error {
	f.refused = f.restore(r)
	return f.refused
}

func (f *fsm) restore(r io.ReadCloser) error {
	defer r.Close()
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return fmt.Errorf("snapshot header: %w", err)
	}
	header, err := io.ReadAll(io.LimitReader(r, int64(binary.BigEndian.Uint32(size[:]))))
	if err != nil {
		return fmt.Errorf("snapshot header: %w", err)
	}
	if len(header) == 0 || header[0] == 0 || header[0] > snapshotVersion {
		return fmt.Errorf("snapshot header: unsupported version")
	}
	d := decoder{b: header[1:]}
	feature, wallOffset := uint64(featureV1), int64(0)
	if header[0] > 1 {
		feature, wallOffset = d.uvarint(), int64(d.uvarint())
	}
	if feature > LatestFeatureVersion {
		return fmt.Errorf("snapshot header: feature version %d, this binary supports %d", feature, LatestFeatureVersion)
	}
	now, applied, index := int64(d.uvarint()), d.uvarint(), d.uvarint()
	if len(d.b) < 8 {
		return fmt.Errorf("snapshot header: %w", errEntry)
	}
	chain := binary.BigEndian.Uint64(d.b)
	d.b = d.b[8:]
	ws := parseWindows(&d)
	if d.failed {
		return fmt.Errorf("snapshot header: %w", errEntry)
	}
	state := &io.LimitedReader{R: r, N: math.MaxInt64}
	if err := f.machine.Restore(state); err != nil {
		return fmt.Errorf("snapshot state: %w", err)
	}
	f.stateBytes.Store(math.MaxInt64 - state.N)
	f.work.Store(0)
	f.windows = ws
	f.feature.Store(int64(feature))
	f.wallOffset.Store(wallOffset)
	f.setLogTime(now)
	f.marks.reset(index, chain)
	f.applied.set(applied)
	f.group.afterRestore(ws)
	return nil
}

// readyIndex is an index that only grows, and those who wait for it.
type readyIndex struct {
	value atomic.Uint64

	mu      sync.Mutex // guards waiters
	waiters []indexWaiter
}

type indexWaiter struct {
	index uint64
	ready func()
}

// set moves the index on and runs what waited for it.
func (r *readyIndex) set(index uint64) {
	var due []func()
	r.mu.Lock()
	if index > r.value.Load() {
		r.value.Store(index)
	}
	kept := r.waiters[:0]
	for _, w := range r.waiters {
		if w.index <= index {
			due = append(due, w.ready)
		} else {
			kept = append(kept, w)
		}
	}
	clear(r.waiters[len(kept):])
	r.waiters = kept
	r.mu.Unlock()
	for _, ready := range due {
		ready()
	}
}

// when runs ready, which must not block, once the index is reached: now, or on
// the goroutine that sets it.
func (r *readyIndex) when(index uint64, ready func()) {
	if r.value.Load() >= index {
		ready()
		return
	}
	r.mu.Lock()
	if r.value.Load() < index {
		r.waiters = append(r.waiters, indexWaiter{index, ready})
		r.mu.Unlock()
		return
	}
	r.mu.Unlock()
	ready()
}
