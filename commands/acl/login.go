package acl

import (
	"strings"

	"coordd/commands"
)

// Open tells whether clients are let in without a password. It may change at any
// time.
func (u *Users) Open() bool { return u.open.Load() }

// Passwordless tells whether the user default takes any password.
func (u *Users) Passwordless() bool { return u.passwordless.Load() }

// IsDefaultPassword reports whether the default user needs a password and accepts
// this one.
func (u *Users) IsDefaultPassword(password string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	user := u.users[commands.DefaultUser]
	return !user.noPass && user.admits(password)
}

// Origin implements session.Users.
func (u *Users) Origin() string { return u.cfg.Origin }

// Enter makes a connection one of the user default: it has just been opened and
// registered, or said RESET.
func (u *Users) Enter(c *commands.Client) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.become(c, u.users[commands.DefaultUser], u.Open())
}

// Login makes a connection one of a user if the password lets that user in. It
// refuses nobody before it knows what was decided on other nodes by now. word is
// the command that the client has sent, for ACL LOG.
func (u *Users) Login(c *commands.Client, name, password, word string) bool {
	if u.login(c, name, password) {
		return true
	}
	u.cfg.Refresh()
	if u.login(c, name, password) {
		return true
	}
	context := topLevel
	if c.State().InMulti {
		context = inMulti
	}
	u.keep(c, refusal{reason: "auth", context: context, object: word, user: name})
	return false
}

func (u *Users) login(c *commands.Client, name, password string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	user := u.users[name]
	if user == nil || !user.admits(password) {
		return false
	}
	u.become(c, user, true)
	return true
}

// become is under mu, so that no change of users comes between.
func (u *Users) become(c *commands.Client, user *User, authenticated bool) {
	c.Change(func(s *commands.ClientState) { s.User, s.Authenticated = strings.Clone(user.name), authenticated })
	u.bind(c, user)
}
