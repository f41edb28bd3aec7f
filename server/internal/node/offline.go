package node

import (
	"errors"
	"fmt"
	"os"

	"coordd/commands"
	"coordd/commands/acl"
	"coordd/commands/config"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/internal/settings"
	"coordd/store"
)

// checkStateFiles verifies the cached settings and users, if present.
func checkStateFiles(dir string) []raftfsm.Finding {
	return append(checkFile[config.Decided](dir, settingsFile, "cached cluster settings"),
		checkFile[acl.Decided](dir, usersFile, "cached ACL users")...)
}

func checkFile[T any](dir, file, what string) []raftfsm.Finding {
	switch _, ok, err := newStateFile[T](dir, file).read(); {
	case err != nil:
		return []raftfsm.Finding{{Path: file, Bad: true, Text: err.Error()}}
	case !ok:
		return nil
	}
	return []raftfsm.Finding{{Path: file, Text: what}}
}

// offlineMachine is newMachine without consumers of effects.
func (n *Node) offlineMachine(group uint32, groups int) raftfsm.Machine {
	n.shards.SetInitialGroups(groups)
	n.groups, n.ring = groups, ring.New(groups)
	e := commands.NewEngine(n.table, store.New(ring.SlotOf))
	e.Wake(n.blocker.Wake)
	n.engines[group] = e
	return machine{e}
}

// writeStateFiles rewrites the caches from the recovered state. A newer cache would hide
// later changes, and a missing one would admit clients without a password during replay.
func (n *Node) writeStateFiles(dir string) error {
	settings, users, _ := n.storedIn(n.engines[firstGroup])
	return errors.Join(newStateFile[config.Decided](dir, settingsFile).write(settings), newStateFile[acl.Decided](dir, usersFile).write(users))
}

// newOffline returns a node that only replays a log. It has default settings, because
// no setting affects how an entry is applied.
func newOffline() (*Node, error) {
	empty, err := os.MkdirTemp("", "coordd-offline-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(empty)
	s, err := settings.Values{"dir": {Text: empty}}.Parse(settings.ExternalTLS{})
	if err != nil {
		return nil, err
	}
	n, err := New(s, Options{})
	if err != nil {
		return nil, err
	}
	n.engines = make([]*commands.Engine, ring.MaxGroups+1)
	return n, nil
}

// Check verifies the data directory of a stopped node.
func Check(dir string) ([]raftfsm.Finding, error) {
	n, err := newOffline()
	if err != nil {
		return nil, err
	}
	findings, err := raftfsm.Check(dir, n.offlineMachine)
	if err != nil {
		return nil, err
	}
	return append(findings, checkStateFiles(dir)...), nil
}

// Recover turns dir into a new single-node cluster, unless confirm returns an error.
func Recover(dir string, confirm func([]raftfsm.Finding) error) (backup string, err error) {
	n, err := newOffline()
	if err != nil {
		return "", err
	}
	r, err := raftfsm.OpenRecovery(dir, n.offlineMachine)
	if err != nil {
		return "", err
	}
	defer r.Close()
	warnings, err := n.detachRecovered()
	if err != nil {
		return "", err
	}
	if err := confirm(append(r.Findings(), warnings...)); err != nil {
		return "", err
	}
	if backup, err = r.Commit(n.writeStateFiles); err != nil {
		return "", fmt.Errorf("data directory %s was not recovered: %w", dir, err)
	}
	return backup, nil
}
