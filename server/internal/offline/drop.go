package offline

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/commands/glob"
	"coordd/raftfsm"
	"coordd/server/internal/shards"
	"coordd/store"
)

// listedKeys is how many of a group's dropped keys are named.
const listedKeys = 10

// droppingMachine replays a group without the keys that match RecoverOptions.Drop.
type droppingMachine struct {
	shards.Machine
	patterns []string

	keys, bytes int64        // left out of the snapshot
	largest     []droppedKey // of those, in descending order
}

type droppedKey struct {
	db    int
	key   string
	bytes int64
}

func (m *droppingMachine) matches(key string) bool {
	return slices.ContainsFunc(m.patterns, func(pattern string) bool { return glob.Match(pattern, key) })
}

// Restore implements raftfsm.Machine.
func (m *droppingMachine) Restore(r io.Reader) error {
	return m.Machine.Restore(store.PartialSnapshot{Reader: r, Omit: m.omit})
}

func (m *droppingMachine) omit(db int, key string, bytes int64) bool {
	if !m.matches(key) {
		return false
	}
	m.keys, m.bytes = m.keys+1, m.bytes+bytes
	m.largest = append(m.largest, droppedKey{db, strings.Clone(key), bytes})
	slices.SortStableFunc(m.largest, func(a, b droppedKey) int { return cmp.Compare(b.bytes, a.bytes) })
	m.largest = m.largest[:min(len(m.largest), listedKeys)]
	return true
}

// finish deletes the matching keys that the log has written after the snapshot, which may lack their
// earlier contents, and detaches those of the snapshot from their leases. It reports what is lost.
func (m *droppingMachine) finish(group int) []raftfsm.Finding {
	var cmds [][]byte
	written := 0
	m.Inspect(0, func(tx *store.Tx) {
		for db := range store.Databases {
			add := func(args ...string) { cmds = append(cmds, core.EncodeCommand(nil, db, args)) }
			for _, key := range tx.On(db).Attachments().Orphans() {
				add("RPUSH", key, "")
				add("DEL", key)
			}
			for cursor, more := uint64(0), true; more; more = cursor != 0 {
				cursor = tx.On(db).Scan(cursor, 1000, func(key string, t store.Type) {
					if t != store.LockType && m.matches(key) {
						add("DEL", key)
						written++
					}
				})
			}
		}
	})
	at := positionOf(m.Engine)
	m.Apply(at.Index, at.LogTime, cmds)

	path := fmt.Sprint("group-", group)
	findings := []raftfsm.Finding{{
		Path: path, Bad: m.keys > 0 || written > 0,
		Text: fmt.Sprintf("dropped %d keys of the snapshot (%d MB), and %d written after it", m.keys, m.bytes>>20, written),
	}}
	for _, k := range m.largest {
		findings = append(findings, raftfsm.Finding{Path: path, Bad: true, Text: fmt.Sprintf("dropped %.200q of database %d (%d KB)", k.key, k.db, k.bytes>>10)})
	}
	return findings
}
