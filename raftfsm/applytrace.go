package raftfsm

import (
	"fmt"

	"coordd/raftfsm/internal/storage"
)

// TracedMachine is a Machine that reports its progress within an entry, so that a crash can be
// attributed to one command.
type TracedMachine interface {
	Machine
	// OnCommand is called once, before any Apply. Apply must call begin before it runs cmds[i].
	OnCommand(begin func(index uint64, i int))
}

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

// close is called after the last entry has been applied.
func (t *applyTrace) close() {
	if t.mark != nil {
		t.mark.Close()
	}
}

// annotatePanic, when deferred, adds the running command to a panic.
func (t *applyTrace) annotatePanic() {
	if t.running.Index == 0 {
		return
	}
	if r := recover(); r != nil {
		panic(fmt.Sprintf("%v, at %s", r, describePosition(t.running)))
	}
}

func describePosition(p storage.Position) string {
	if p.Command == 0 {
		return fmt.Sprintf("entry %d", p.Index)
	}
	return fmt.Sprintf("command %d of entry %d", p.Command, p.Index)
}

// traceReplay records the replay of the log up to index last on disk.
func (g *Group) traceReplay(last uint64) {
	mark := storage.ReadReplayMark(g.node.folder.GroupPath(g.ID))
	if at := mark.Fatal(); at.Index > 0 {
		g.node.log.Error("the node has been killed repeatedly while it applied one entry; give it more memory, or see coordd help recover",
			"group", g.ID, "entry", at.Index, "command", at.Command)
	}
	g.fsm.trace.mark, g.fsm.trace.markEnd = mark, last
}
