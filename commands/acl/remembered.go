package acl

import (
	"strconv"

	"coordd/commands"
	"coordd/internal/extension"
)

// Until a command changes the default user, each node takes it from its own settings. So that a node without
// those settings is not open, the cluster also remembers the rules, among its users under a name that none can have.
const rememberedName = "configured default"

// The default user of a node that says nothing about it, without and with an aclfile.
const (
	openRules      = "on nopass ~* &* +@all"
	openFiledRules = "on nopass sanitize-payload ~* &* +@all"
)

// usersExtension names the embedded field, which must not be exported.
type usersExtension = extension.Handle[extension.Users]

// extendedUsers implements extension.Users.
type extendedUsers struct{ *Users }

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

func (u extendedUsers) AreStored() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.areStored
}

func (u extendedUsers) UsesRemembered() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return !u.defaultIsStored && u.defaultRules() != u.own[commands.DefaultUser]
}

func (u extendedUsers) Remember() (done bool) {
	u.mu.Lock()
	index, own := u.index, u.own[commands.DefaultUser]
	needless := u.defaultIsStored || !u.isConfigured() || u.remembered == own
	u.mu.Unlock()
	return needless || u.putRemembered(index, own)
}

func (u extendedUsers) Forget() { u.putRemembered(u.Index(), "") }

func (u *Users) putRemembered(index uint64, rules string) bool {
	return u.cfg.Decide([]string{PutName, strconv.FormatUint(index, 10), rememberedName, rules}).Int == 1
}
