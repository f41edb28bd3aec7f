package node

import (
	"errors"
	"os"
	"slices"

	"coordd/commands"
	"coordd/commands/acl"
	"coordd/commands/config"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/internal/settings"
	"coordd/server/internal/shards"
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
	e := commands.NewEngine(n.table, n.newStore(group, groups))
	e.Wake(n.blocker.Wake)
	return machine{e}
}

// stateCaches is what the state files of a new cluster hold. A newer cache would hide later
// changes, and a missing one would admit clients without a password during replay.
type stateCaches struct {
	settings config.Decided
	users    acl.Decided
}

func (c *stateCaches) write(dir string) error {
	return errors.Join(newStateFile[config.Decided](dir, settingsFile).write(c.settings), newStateFile[acl.Decided](dir, usersFile).write(c.users))
}

// loadShared reads the users and settings from a registry, or else from the first group, which
// may be nil. moved is false if that group is still the one to hold them.
func (n *Node) loadShared(registry map[string]string, first *commands.Engine) (c stateCaches, moved bool) {
	if n.shared.Load(registry); !n.shared.Exist() && first != nil {
		c.settings, c.users, moved = n.storedIn(first)
		return c, moved
	}
	settings, users := n.shared.Settings.Content(), n.shared.Users.Content()
	return stateCaches{config.Decided{Index: settings.Version, Values: settings.Values}, acl.Decided{Index: users.Version, Users: users.Values}}, true
}

// withSlotMap adds a slot map to the registry of a new cluster, unless it is the default.
func withSlotMap(registry map[string]string, owners ring.Ring, groups int) map[string]string {
	if !slices.Equal(owners.Ranges(), ring.New(groups).Ranges()) {
		registry[shards.MapName] = shards.EncodeMap(1, owners)
	}
	return registry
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
	return New(s, Options{})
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
