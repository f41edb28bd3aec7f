package node

import (
	"io"
	"os"

	"coordd/commands"
	"coordd/raftfsm"
	"coordd/server/internal/offline"
	"coordd/server/internal/settings"
)

// Package standalone exports these types under aliases, so they must stay in this package.
type (
	// Restored describes a data directory made from a backup.
	Restored offline.Restored
	// RecoverOptions are for a directory that does not hold every group, or whose log crashes the node.
	RecoverOptions offline.RecoverOptions
)

// offlineEngines returns engines for the logs of a stopped node. They come from a node with
// default settings, because no setting affects how an entry is applied.
func offlineEngines() (engines offline.Engines, err error) {
	empty, err := os.MkdirTemp("", "coordd-offline-")
	if err != nil {
		return engines, err
	}
	defer os.RemoveAll(empty)
	s, err := settings.Values{"dir": {Text: empty}}.Parse(settings.ExternalTLS{})
	if err != nil {
		return engines, err
	}
	n, err := New(s, Options{})
	if err != nil {
		return engines, err
	}
	return offline.Engines{Table: n.table, New: func(group, groups int) *commands.Engine { return n.newEngine(n.newStore(group, groups)) }}, nil
}

// IsCommand reports whether clients can send a command or "container|sub".
func IsCommand(name string) bool {
	engines, err := offlineEngines()
	if err != nil {
		return false
	}
	spec := engines.Table.Lookup(name)
	return spec != nil && spec.Flags&commands.Internal == 0
}

// Check verifies the data directory of a stopped node.
func Check(dir string) ([]raftfsm.Finding, error) {
	engines, err := offlineEngines()
	if err != nil {
		return nil, err
	}
	return engines.Check(dir)
}

// Recover is offline.Engines.Recover.
func Recover(dir string, opts RecoverOptions, confirm func([]raftfsm.Finding) error) (kept string, err error) {
	engines, err := offlineEngines()
	if err != nil {
		return "", err
	}
	return engines.Recover(dir, offline.RecoverOptions(opts), confirm)
}

// Restore is offline.Engines.Restore.
func Restore(dir, raftLog string, src io.Reader) (*Restored, error) {
	engines, err := offlineEngines()
	if err != nil {
		return nil, err
	}
	restored, err := engines.Restore(dir, raftLog, src)
	return (*Restored)(restored), err
}
