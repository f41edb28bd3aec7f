package fsm

import (
	"fmt"

	"coordd/raftfsm/internal/storage"
)

// applyTrace knows which command is being applied. Only the goroutine that applies uses it.
type applyTrace struct {
	running storage.Position
	mark    *storage.ReplayMark // nil unless the node is replaying its log
	markEnd uint64              // the last entry of that replay
}

func (t *applyTrace) begin(index uint64) {
	t.running = storage.Position{Index: index}
	if t.mark != nil {
		t.mark.Begin(index)
	}
}

func (t *applyTrace) command(index uint64, i int) {
	if index != t.running.Index { // the machine is running an earlier entry again
		return
	}
	if t.running.Command = i + 1; t.mark != nil {
		t.mark.Command(i + 1)
	}
}

func (t *applyTrace) end() {
	switch {
	case t.mark == nil:
	case t.running.Index < t.markEnd:
		t.mark.End()
	default:
		t.mark.Remove()
		t.mark = nil
	}
	t.running = storage.Position{}
}

// TraceReplay records in mark which entry is being applied, up to index last.
func (f *FSM) TraceReplay(mark *storage.ReplayMark, last uint64) {
	f.trace.mark, f.trace.markEnd = mark, last
}

// CloseTrace must be called after the last entry has been applied.
func (f *FSM) CloseTrace() {
	if f.trace.mark != nil {
		f.trace.mark.Close()
	}
}

// annotatePanic, when deferred, adds the running command to a panic.
func (t *applyTrace) annotatePanic() {
	if t.running.Index == 0 {
		return
	}
	if r := recover(); r != nil {
		panic(fmt.Sprintf("%v, at %s", r, DescribePosition(t.running)))
	}
}

// DescribePosition names a position for an operator.
func DescribePosition(p storage.Position) string {
	if p.Command == 0 {
		return fmt.Sprintf("entry %d", p.Index)
	}
	return fmt.Sprintf("command %d of entry %d", p.Command, p.Index)
}
