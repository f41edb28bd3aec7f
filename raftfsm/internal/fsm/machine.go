// Package fsm adapts an application's Machine to raft.FSM. It decodes entries, skips duplicate
// commands, follows log time and the feature version, and chains a hash over all that it applies.
package fsm

import "io"

// Machine is the state behind the log of one group. Apply and Restore never
// run concurrently; NextDeadline may be called at any time.
type Machine interface {
	// Apply runs the commands of entry index at log time now (ms), in order, and
	// returns their replies, one each. An empty command does nothing and gets an
	// empty reply. Apply must be deterministic and must not retain cmds. With no
	// commands it only advances time.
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

// BatchingMachine is a Machine with deadlines that may take effect a little late, unless a read depends on them.
type BatchingMachine interface {
	Machine
	// NextUrgentDeadline is NextDeadline without those. It may be called at any time.
	NextUrgentDeadline() int64
}

// Frozen is a view of a Machine at one index.
type Frozen interface {
	WriteTo(w io.Writer) (int64, error)
	// Hash is the same on all nodes for the same state.
	Hash() uint64
	Release()
}

// drainer is a Frozen that can free its state while it writes it. Only Release may follow.
type drainer interface {
	DrainTo(w io.Writer) (int64, error)
}

// TracedMachine is a Machine that reports its progress within an entry, so that a crash can be
// attributed to one command.
type TracedMachine interface {
	Machine
	// OnCommand is called once, before any Apply. Apply must call begin before it runs cmds[i].
	OnCommand(begin func(index uint64, i int))
}
