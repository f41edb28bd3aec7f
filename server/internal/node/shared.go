package node

import (
	"context"
	"sync"

	"coordd/commands"
	"coordd/commands/acl"
	"coordd/commands/config"
	"coordd/resp"
	"coordd/server/internal/shared"
	"coordd/store"
)

// firstGroup is the lowest data group. It stores the users and cluster settings at feature
// version 1.
const firstGroup = 1

// sharedState is what a node knows of the cluster's users and settings.
type sharedState struct {
	shared.Tables
	sealed   context.Context // ends when either log shows that the first group is sealed
	noteSeal context.CancelFunc
	lease    *shared.Lease

	mu       sync.Mutex // orders changes from the two logs and from peers, and guards all below
	users    acl.Decided
	settings config.Decided
}

func (n *Node) wireShared() {
	n.shared.Tables = shared.NewTables()
	n.shared.sealed, n.shared.noteSeal = context.WithCancel(context.Background())
	n.shared.lease = n.newUsersLease()
	n.background(n.shared.lease.Run)
	n.onMeta("", n.observeRegistry)
	n.onCall(prepareCall, n.servePrepare)
	n.background(n.migrateWhenUpgraded)
}

func (n *Node) observeRegistry(name, value string) {
	if c, complete := n.shared.Settings.Observe(name, value); complete {
		n.applySettings(config.Decided{Index: c.Version, Values: c.Values})
	}
	if c, complete := n.shared.Users.Observe(name, value); complete {
		n.applyUsers(acl.Decided{Index: c.Version, Users: c.Values})
		n.shared.noteSeal()
	}
}

// observe brings users and settings up to date for an entry's effects. group counts from 0.
func (n *Node) observe(group int, done *commands.Effects) {
	if group == firstGroup-1 && n.shared.sealed.Err() == nil {
		n.observeFirstGroup(done)
	}
	// A node that returns from a pause must not deliver messages to a revoked user.
	if len(done.Emitted) > 0 && n.wired.Load() && n.usesRegistry() {
		n.shared.lease.AwaitOnce(n.running, group+1)
	}
}

func (n *Node) observeFirstGroup(done *commands.Effects) {
	if e := n.shard(firstGroup).Engine(); done.Restored && e != nil {
		settings, users, sealed := n.storedIn(e)
		n.applySettings(settings)
		n.applyUsers(users)
		if sealed {
			n.shared.noteSeal()
		}
	}
	for _, effect := range done.Emitted {
		switch d := effect.(type) {
		case config.Decided:
			n.applySettings(d)
		case acl.Decided:
			n.applyUsers(d)
		case shared.Sealed:
			n.shared.noteSeal()
		}
	}
}

// storedIn reads the first group's copy of the settings and users.
func (n *Node) storedIn(e *commands.Engine) (settings config.Decided, users acl.Decided, sealed bool) {
	inspect(e, func(tx *store.Tx) {
		settings = config.Stored(n.table.Lookup(config.GetName).Data(tx, nil))
		users = acl.Stored(n.table.Lookup(acl.GetName).Data(tx, nil))
		sealed = shared.IsSealed(tx)
	})
	return settings, users, sealed
}

// inspect calls read with a view of an engine.
func inspect(e *commands.Engine, read func(tx *store.Tx)) {
	e.View(0, 0, 0, &commands.Spec{Flags: commands.Read | commands.Internal, Data: func(tx *store.Tx, _ []string) resp.Reply {
		read(tx)
		return resp.OK
	}}, nil)
}

// applySettings puts newer cluster-wide settings into effect and caches them on disk.
func (n *Node) applySettings(d config.Decided) {
	n.shared.mu.Lock()
	defer n.shared.mu.Unlock()
	if d.Index > n.shared.settings.Index {
		n.shared.settings = d
		n.live.SetShared(d)
		n.settingsCache.put(d)
	}
}

// applyUsers saves the users before applying them, so that a password stays required after
// a crash. Changes are rare enough to write the file during apply.
func (n *Node) applyUsers(d acl.Decided) {
	n.shared.mu.Lock()
	defer n.shared.mu.Unlock()
	if d.Index > n.users.Index() {
		n.usersCache.save(d, n.log)
		n.shared.users = d
	}
	n.users.Adopt(d)
}
