package shared

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"

	"coordd/frontend/acl"
	"coordd/internal/wait"
	"coordd/server/internal/shards"
)

// Edits lets the later explicit change win, as in Redis. A node records what it was configured with. What differs at
// its next start was edited by an operator, and replaces what commands have stored in the cluster. The node serves no
// data before that. Without a record there is no edit.
type Edits struct {
	state   *State
	before  *configured   // nil without a record
	applied chan struct{} // closed when the cluster has the edits

	mu  sync.Mutex // guards now and the file
	now configured
}

// load follows the users' Start and Declare.
func (e *Edits) load() error {
	s := e.state
	e.now = e.atStart()
	if !s.cfg.Settings.Durable() {
		return nil
	}
	before, found, err := readCached[configured](s.cfg.Settings.Dir, configuredFile)
	if found {
		e.before = &before
	}
	return err
}

// Await waits for edits that the cached users and settings contradict, so that the first client meets the result.
// Without a quorum it gives up after request-timeout, since an operator must be able to log in.
func (e *Edits) Await(ctx context.Context) {
	cached, edits := e.state.snapshot(), e.sinceLastStart()
	if set, remove := e.settings(edits, cached.Settings.Values); len(set)+len(remove)+len(e.users(edits, cached.Users)) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, e.state.raft.RequestTimeout)
	defer cancel()
	select {
	case <-e.applied:
	case <-ctx.Done():
		e.state.cfg.Log.Warn("edited users or settings wait for a majority of the nodes, and this node serves no data until then")
	}
}

// atStart returns the configuration that the node has started with.
func (e *Edits) atStart() configured {
	return configured{e.state.cfg.Settings.Replicated, e.state.Users.Own()}
}

func (e *Edits) sinceLastStart() editSet {
	if e.before == nil {
		return nil
	}
	return editsBetween(*e.before, e.atStart())
}

// apply returns when the cluster has the edits, or ctx has ended.
func (e *Edits) apply(ctx context.Context) {
	for edits := e.sinceLastStart(); len(edits) > 0 && !e.attempt(ctx, edits); {
		if !wait.Sleep(ctx, migrateInterval) {
			return
		}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.before == nil || !reflect.DeepEqual(*e.before, e.now) {
		e.state.save(configuredFile, e.now)
	}
	close(e.applied)
}

// attempt fails without a quorum, or if another change comes first.
func (e *Edits) attempt(ctx context.Context, edits editSet) (done bool) {
	s := e.state
	ctx, cancel := context.WithTimeout(ctx, s.raft.RequestTimeout)
	defer cancel()
	if s.Migrate(ctx) != nil || s.raft.ReadIndex(ctx, shards.Registry) != nil {
		return false
	}
	edits = edits.unknownTo(s.raft)
	settings, users := s.tables.Settings.Content(), s.tables.Users.Content()
	set, remove := e.settings(edits, settings.Values)
	if !e.commit(ctx, s.tables.Settings, settings.Version, set, remove) {
		return false
	}
	set, remove = splitRules(e.users(edits, acl.Decided{Users: users.Values}))
	return e.commit(ctx, s.tables.Users, users.Version, set, remove) && edits.publish(ctx, s.raft, appliedMark)
}

func (e *Edits) commit(ctx context.Context, t *Table, version uint64, set map[string]string, remove []string) bool {
	if len(set)+len(remove) == 0 {
		return true
	}
	s := e.state
	if changed, _ := t.Change(ctx, s.raft, version, set, remove); !changed { // after an error, the next attempt finds out
		return false
	}
	s.cfg.Log.Info("this node's edited configuration replaces what the cluster had stored", t.name, slices.Concat(slices.Sorted(maps.Keys(set)), remove))
	s.syncPeers(t == s.tables.Users)
	return true
}

// settings returns the changes of stored values that edits need. Once a value is removed, each node has its own again.
func (e *Edits) settings(edits editSet, stored map[string]string) (set map[string]string, remove []string) {
	set = map[string]string{}
	for name, current := range stored {
		switch value, isGiven := e.state.cfg.Settings.Replicated[name]; {
		case !edits.has(settingItem(name)):
		case !isGiven:
			remove = append(remove, name)
		case value != current:
			set[name] = value
		}
	}
	return set, remove
}

func (e *Edits) users(edits editSet, stored acl.Decided) map[string]string {
	if len(edits) == 0 {
		return nil
	}
	changes := e.state.Users.EditsSince(e.before.Users, stored)
	maps.DeleteFunc(changes, func(name, _ string) bool { return !edits.has(userItem(name)) })
	return changes
}

// filed takes the users that the aclfile and the cluster now have in common. A later edit counts from those.
func (e *Edits) filed(rules map[string]string, saved bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	before := e.now
	e.now.Users.Users = rules
	if wait.IsClosed(e.applied) {
		e.state.save(configuredFile, e.now)
	}
	kind := appliedMark
	if saved {
		kind = savedMark
	}
	e.tryToPublish(editsBetween(before, e.now), kind)
}

// ownUsersStored follows the first change of users, which stores all of this node's own. Those replace
// any edit that only other nodes have read so far, so it must be applied again.
func (e *Edits) ownUsersStored() {
	own, replaced := e.atStart().items(), editSet{}
	for name := range e.state.raft.MetaList(appliedMark + userItems) {
		replaced[userItems+name] = cmp.Or(own[userItems+name], deletedItem)
	}
	e.tryToPublish(replaced, appliedMark)
}

// tryToPublish does not wait for a quorum, which ACL SAVE does not need.
func (e *Edits) tryToPublish(edits editSet, kind string) {
	ctx, cancel := context.WithTimeout(e.state.cfg.Running, refreshTimeout)
	defer cancel()
	edits.publish(ctx, e.state.raft, kind)
}

// Overridden describes each of this node's settings for which the cluster has stored another value.
func (e *Edits) Overridden() (warnings []string) {
	stored, own := e.state.snapshot().Settings.Values, e.state.cfg.Settings.Replicated
	for _, name := range slices.Sorted(maps.Keys(own)) {
		if value, isStored := stored[name]; isStored && value != own[name] {
			warnings = append(warnings, fmt.Sprintf("%s is %q in this node's configuration, but the cluster has changed it to %q", name, own[name], value))
		}
	}
	return warnings
}
