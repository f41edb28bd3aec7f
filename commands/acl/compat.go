package acl

import (
	"coordd/commands"
	"coordd/internal/defaultuser"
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
	return !user.noPass && user.admits(hashOf(password))
}
