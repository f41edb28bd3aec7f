package offline

import (
	"fmt"
	"time"

	"coordd/commands"
	"coordd/frontend/crossgroup"
	"coordd/raftfsm"
	"coordd/server/internal/backup"
	"coordd/server/internal/shards"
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
	// Drop lists glob patterns of keys to leave out, in all databases. Locks are kept.
	Drop []string
}

// recovery prepares the states of a raftfsm.Recovery for a new cluster.
type recovery struct {
	*raftfsm.Recovery
	RecoverOptions
	findings []raftfsm.Finding
	caches   shared.Copy
}

// Recover turns dir into a new single-node cluster, unless confirm returns an error.
func Recover(dir string, opts RecoverOptions, confirm func([]raftfsm.Finding) error) (kept string, err error) {
	r := &recovery{RecoverOptions: opts}
	if r.Recovery, err = raftfsm.OpenRecovery(dir, opts.With, opts.Skip, r.newMachine); err != nil {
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
	if kept, err = r.Commit(r.caches.WriteCache); err != nil {
		return "", fmt.Errorf("data directory %s was not recovered: %w", dir, err)
	}
	return kept, nil
}

func (r *recovery) newMachine(group uint32, groups int) raftfsm.Machine {
	if len(r.Drop) == 0 {
		return newMachine(group, groups)
	}
	return &droppingMachine{Machine: newEngine(group, groups), patterns: r.Drop}
}

func (r *recovery) prepare(dir string) error {
	registry := r.recoverShared(append([]string{dir}, r.With...))
	password, warn := describePassword(r.caches, false)
	if warn { // not Bad, which stands for lost data
		password = "WARNING: " + password
	}
	r.findings = append(r.findings, raftfsm.Finding{Path: "password", Text: password})
	engines := make([]*commands.Engine, r.Groups())
	for id, e := range shards.ByID(engines) {
		*e = r.engine(id)
	}
	crossgroup.Settle(engines)
	owners, err := r.recoverSlots()
	if err != nil {
		return err
	}
	r.SetMeta(withSlotMap(registry, owners, r.Groups()))
	for id := 1; id <= r.Groups(); id++ { // recoverSlots may have removed some
		m, _ := r.Machine(uint32(id))
		if dropping, ok := m.(*droppingMachine); ok {
			r.findings = append(r.findings, dropping.finish(id)...)
		}
	}
	return r.detach()
}

// engine returns nil for a missing group.
func (r *recovery) engine(id int) *commands.Engine {
	m, _ := r.Machine(uint32(id))
	if dropping, ok := m.(*droppingMachine); ok {
		return dropping.Engine
	}
	found, _ := m.(shards.Machine)
	return found.Engine
}

// recoverShared selects the users and settings, and returns them as registry values unless
// the first group still holds them.
func (r *recovery) recoverShared(dirs []string) map[string]string {
	var found, sealed bool
	if r.caches, found = shared.FromRegistry(r.Meta()); !found {
		if first := r.engine(shards.First); first != nil {
			if r.caches, sealed = shared.StoredIn(first); !sealed {
				return map[string]string{}
			}
		}
		r.findings = append(r.findings, raftfsm.Finding{Path: "users", Bad: true, Text: "group 0 does not hold the users and settings, " +
			"so the newest other copy is used; check ACL LIST before clients can connect"})
	}
	for _, dir := range dirs { // a damaged registry must not bring back an old password
		cached, _ := shared.ReadCache(dir)
		if cached.Settings.Index > r.caches.Settings.Index {
			r.caches.Settings = cached.Settings
		}
		if cached.Users.Index > r.caches.Users.Index {
			r.caches.Users = cached.Users
		}
	}
	return r.caches.Registry()
}

// detach does for recovered groups what seed does for restored ones.
func (r *recovery) detach() error {
	warned := false
	for id := shards.First; id <= r.Groups(); id++ {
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
