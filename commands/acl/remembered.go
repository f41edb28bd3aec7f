package acl

import (
	"strconv"

	"coordd/commands"
)

// Until a command changes the default user, each node takes it from its own settings. So that a node without
// those settings is not open, the cluster also remembers the rules, among its users under a name that none can have.
const rememberedName = "configured default"

// The default user of a node that says nothing about it, without and with an aclfile.
const (
	openRules      = "on nopass ~* &* +@all"
	openFiledRules = "on nopass sanitize-payload ~* &* +@all"
)

// defaultRules returns the default user's rules if the cluster has not stored that user; mu is held.
func (u *Users) defaultRules() string {
	if u.remembered != "" && !u.isConfigured() {
		return u.remembered
	}
	return u.own[commands.DefaultUser]
}

func (u *Users) isConfigured() bool {
	own := u.own[commands.DefaultUser]
	return own != openRules && own != openFiledRules
}

// AreStored reports whether the cluster's users have replaced those of this node's settings.
func (u *Users) AreStored() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.areStored
}

// UsesRememberedDefault reports whether this node's default user is the one that the cluster remembers.
func (u *Users) UsesRememberedDefault() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return !u.defaultIsStored && u.defaultRules() != u.own[commands.DefaultUser]
}

// RememberDefault has the cluster keep this node's default user, for nodes whose settings lack one.
// It requires feature version 5. Call it again if it returns false.
func (u *Users) RememberDefault() (done bool) {
	u.mu.Lock()
	index, own := u.index, u.own[commands.DefaultUser]
	needless := u.defaultIsStored || !u.isConfigured() || u.remembered == own
	u.mu.Unlock()
	return needless || u.putRemembered(index, own)
}

// ForgetDefault undoes RememberDefault.
func (u *Users) ForgetDefault() { u.putRemembered(u.Index(), "") }

func (u *Users) putRemembered(index uint64, rules string) bool {
	return u.cfg.Decide([]string{PutName, strconv.FormatUint(index, 10), rememberedName, rules}).Int == 1
}
