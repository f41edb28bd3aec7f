package node

import (
	"fmt"
	"time"

	"coordd/commands"
	"coordd/commands/acl"
	"coordd/commands/config"
	"coordd/raftfsm"
	"coordd/server/internal/backup"
	"coordd/server/internal/shared"
	"coordd/store"
)

// RecoverOptions are for a directory that does not hold every group, or whose log crashes the node.
type RecoverOptions struct {
	// With lists the data directories of other stopped nodes. They are only read.
	With []string
	// AllowMissing accepts that slots which no directory holds start empty.
	AllowMissing bool
	// Skip lists commands of the log to leave out.
	Skip []raftfsm.Skip
}

// recovery prepares the states of a raftfsm.Recovery for a new cluster.
type recovery struct {
	*raftfsm.Recovery
	RecoverOptions
	node     *Node
	findings []raftfsm.Finding
	caches   stateCaches
}

// Recover turns dir into a new single-node cluster, unless confirm returns an error.
func Recover(dir string, opts RecoverOptions, confirm func([]raftfsm.Finding) error) (backup string, err error) {
	r := &recovery{RecoverOptions: opts}
	if r.node, err = newOffline(); err != nil {
		return "", err
	}
	if r.Recovery, err = raftfsm.OpenRecoverySkipping(dir, opts.With, opts.Skip, r.node.offlineMachine); err != nil {
		return "", err
	}
	defer r.Close()
	if r.findings = r.Findings(); r.Groups() > 0 {
		if err := r.prepare(dir); err != nil {
			return "", err
		}
	}
	if err := confirm(r.findings); err != nil {
		return "", err
	}
	if backup, err = r.Commit(r.caches.write); err != nil {
		return "", fmt.Errorf("data directory %s was not recovered: %w", dir, err)
	}
	return backup, nil
}

func (r *recovery) prepare(dir string) error {
	registry := r.recoverShared(append([]string{dir}, r.With...))
	owners, err := r.recoverSlots()
	if err != nil {
		return err
	}
	r.SetMeta(withSlotMap(registry, owners, r.Groups()))
	return r.detach()
}

// engine returns nil for a missing group.
func (r *recovery) engine(id int) *commands.Engine {
	m, _ := r.Machine(uint32(id))
	found, _ := m.(machine)
	return found.Engine
}

// recoverShared selects the users and settings, and returns them as registry values unless
// the first group still holds them.
func (r *recovery) recoverShared(dirs []string) map[string]string {
	var moved bool
	if r.caches, moved = r.node.loadShared(r.Meta(), r.engine(firstGroup)); !moved {
		return map[string]string{}
	}
	if !r.node.shared.Exist() {
		r.findings = append(r.findings, raftfsm.Finding{Path: "users", Bad: true, Text: "group 0 does not hold the users and settings, " +
			"so the newest other copy is used; check ACL LIST before clients can connect"})
	}
	c := &r.caches
	for _, dir := range dirs { // a damaged registry must not bring back an old password
		if d, ok, _ := newStateFile[config.Decided](dir, settingsFile).read(); ok && d.Index > c.settings.Index {
			c.settings = d
		}
		if d, ok, _ := newStateFile[acl.Decided](dir, usersFile).read(); ok && d.Index > c.users.Index {
			c.users = d
		}
	}
	return r.node.shared.Encode(shared.Content{Version: c.settings.Index, Values: c.settings.Values}, shared.Content{Version: c.users.Index, Values: c.users.Users})
}

// detach does for recovered groups what seed does for restored ones.
func (r *recovery) detach() error {
	warned := false
	for id := firstGroup; id <= r.Groups(); id++ {
		e := r.engine(id)
		at := positionOf(e)
		floor, clockBehind, err := backup.TokenFloor(at, time.Now())
		if err != nil {
			return err
		}
		if clockBehind && !warned {
			r.findings, warned = append(r.findings, raftfsm.Finding{Path: "clock", Text: clockWarning, Bad: true, Harmless: true}), true
		}
		e.SkipTokens(floor)
		e.Apply(at.Index, at.LogTime, forgetClients(e))
	}
	return nil
}

func positionOf(e *commands.Engine) store.Position {
	view := e.Freeze()
	defer view.Release()
	return view.Position()
}
