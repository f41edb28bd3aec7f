package enginetest

import (
	"fmt"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/store"
)

// Recorder collects the effects of entries.
type Recorder struct {
	Touched  []string
	Emitted  []any
	Restored int
}

// Record is a commands.Outlet.
func (s *Recorder) Record(e *commands.Effects) {
	for _, t := range e.Touched {
		line := fmt.Sprintf("%d:%s", t.DB, t.Key)
		if t.Expired {
			line += " expired"
		}
		if t.All {
			line += " all"
		}
		s.Touched = append(s.Touched, line)
	}
	s.Emitted = append(s.Emitted, e.Emitted...)
	if e.Restored {
		s.Restored++
	}
}

// Apply applies space-separated commands as one entry, at index seconds of log time,
// and returns the encoded replies.
func Apply(e *commands.Engine, index uint64, lines ...string) []string {
	var cmds [][]byte
	for _, line := range lines {
		cmds = append(cmds, core.EncodeCommand(nil, 0, strings.Split(line, " ")))
	}
	var replies []string
	for _, r := range e.Apply(index, int64(index)*1000, cmds) {
		replies = append(replies, string(r))
	}
	return replies
}

// AllClasses are the classes of "KAnm", except for expired.
const AllClasses = core.EventsByKey | core.GenericEvents | core.StringEvents | core.ListEvents | core.SetEvents | core.HashEvents | core.ZSetEvents | core.StreamEvents |
	core.NewKeyEvents | core.MissEvents

// Slot stands in for the ring: any pure function of the key will do.
func Slot(key string) uint16 {
	h := uint32(2166136261)
	for i := range len(key) {
		h = (h ^ uint32(key[i])) * 16777619
	}
	return uint16(h % 16384)
}

// NewEngine returns an empty engine with all data commands.
func NewEngine() *commands.Engine {
	return commands.NewEngine(commands.NewTable(commands.DataGroups()...), store.New(Slot))
}
