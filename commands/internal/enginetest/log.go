package enginetest

import (
	"bytes"

	"pgregory.net/rapid"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/resp"
	"coordd/store"
)

// Log is an engine with its log's index.
type Log struct {
	T      rapid.TB
	Engine *commands.Engine
	Store  *store.Store // the engine's
	Index  uint64
}

// NewLog returns a Log with an empty engine.
func NewLog(t rapid.TB) *Log {
	s := store.New(Slot)
	return &Log{T: t, Engine: commands.NewEngine(commands.NewTable(commands.DataGroups()...), s), Store: s}
}

// Do applies one command at log time now (ms) and returns its reply.
func (l *Log) Do(now int64, args ...string) resp.Reply {
	l.T.Helper()
	l.Index++
	wire := l.Engine.Apply(l.Index, now, [][]byte{core.EncodeCommand(nil, 0, args)})[0]
	reply, _, err := resp.Parse(wire)
	if err != nil {
		l.T.Fatalf("%q: %v", args, err)
	}
	return reply
}

// Restored is another engine that goes on from a snapshot of this one.
func (l *Log) Restored() *Log {
	l.T.Helper()
	frozen := l.Engine.Freeze()
	defer frozen.Release()
	var b bytes.Buffer
	if _, err := frozen.WriteTo(&b); err != nil {
		l.T.Fatalf("snapshot: %v", err)
	}
	r := NewLog(l.T)
	r.Index = l.Index
	if err := r.Engine.Restore(&b); err != nil {
		l.T.Fatalf("restore: %v", err)
	}
	return r
}
