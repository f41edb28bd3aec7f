package commands

import (
	"strconv"

	"coordd/commands/core"
	"coordd/internal/logcmd"
	"coordd/resp"
)

// RemoteMark is a ReadMark for another node. No key is unchanged since the zero value.
type RemoteMark struct {
	engine uint64 // recentWrites.id
	entry  uint64
}

// Check returns Engine.UnchangedSince as an encoded read. Nodes know it from feature version 8.
func (m RemoteMark) Check(keys []string) []byte {
	args := make([]string, 0, 3+len(keys))
	args = append(args, logcmd.CheckMark, strconv.FormatUint(m.engine, 10), strconv.FormatUint(m.entry, 10))
	return core.EncodeCommand(nil, 0, append(args, keys...))
}

// MarkCheck is the reply to RemoteMark.Check.
type MarkCheck struct {
	Now       RemoteMark
	Idle      bool // nothing has been applied since the mark
	Unchanged int  // the number of keys before the first that may have changed
}

// ParseMarkCheck returns the zero value and false for an error reply.
func ParseMarkCheck(reply resp.Reply) (_ MarkCheck, ok bool) {
	if len(reply.Elems) != 4 {
		return MarkCheck{}, false
	}
	now := RemoteMark{uint64(reply.Elems[0].Int), uint64(reply.Elems[1].Int)}
	return MarkCheck{Now: now, Idle: reply.Elems[2].Int == 1, Unchanged: int(reply.Elems[3].Int)}, true
}

// checkMark takes the engine's ID from the random seed of its first call. A malformed mark counts as the zero value.
func (e *Engine) checkMark(seed uint64, args []string) resp.Reply {
	w := &e.writes
	w.id.CompareAndSwap(0, seed|1)
	now := RemoteMark{w.id.Load(), e.ReadMark().entry}
	var m RemoteMark
	m.engine, _ = strconv.ParseUint(args[1], 10, 64)
	m.entry, _ = strconv.ParseUint(args[2], 10, 64)
	keys, unchanged := args[3:], 0
	if m.engine == now.engine && w.all.Load() <= m.entry {
		for unchanged < len(keys) && !w.wroteAfter(m.entry, keys[unchanged]) {
			unchanged++
		}
	}
	return resp.Array(resp.Int(int64(now.engine)), resp.Int(int64(now.entry)), resp.Bool(now == m), resp.Int(int64(unchanged)))
}
