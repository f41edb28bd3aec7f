package acl

import (
	"coordd/commands"
	aclstate "coordd/commands/state/acl"
	"coordd/commands/state/decided"
	"coordd/internal/defaultuser"
	"coordd/internal/logcmd"
	"coordd/resp"
)

// AreStored reports whether the cluster's users have replaced those of this node's settings.
//
// Deprecated: DefaultUser reports the settings that have no effect.
func (u *Users) AreStored() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.cluster.StoredUsers()) > 0
}

// UsesRememberedDefault reports whether this node's default user is the one that the cluster remembers.
//
// Deprecated: Use DefaultUser.
func (u *Users) UsesRememberedDefault() bool {
	return u.DefaultUser(false).Source == defaultuser.Remembered
}

// IsDefaultPassword reports whether the default user needs a password and accepts this one.
//
// Deprecated: DefaultUser reports a Config.Password that has no effect.
func (u *Users) IsDefaultPassword(password string) bool {
	user := u.find(commands.DefaultUser)
	return !user.IsPasswordless() && user.Accepts(aclstate.HashPassword(password))
}

// User is one user.
//
// Deprecated: No function of this package takes or returns one.
type User = aclstate.User

// GetName is the log command that reads the stored users.
//
// Deprecated: A server reads them from its replica.
const GetName = logcmd.ACLGet

// Stored decodes the reply of GetName.
//
// Deprecated: See GetName.
func Stored(reply resp.Reply) Decided { return decided.ParseUsers(reply) }
