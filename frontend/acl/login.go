package acl

import (
	"strings"

	"coordd/commands/core"
	aclstate "coordd/commands/state/acl"
)

// Open tells whether clients are let in without a password. It may change at any
// time.
func (u *Users) Open() bool { return u.open.Load() }

// Passwordless tells whether the user default takes any password.
func (u *Users) Passwordless() bool { return u.passwordless.Load() }

// Origin implements session.Access.
func (u *Users) Origin() string { return u.cfg.Origin }

// Enter makes a connection one of the user default: it has just been opened and
// registered, or said RESET.
func (u *Users) Enter(c *core.Client) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.become(c, u.users[core.DefaultUser], u.Open())
	u.provisional.add(c, credential{user: core.DefaultUser})
}

// Login makes a connection one of a user if the password lets that user in. It
// refuses nobody before it knows what was decided on other nodes by now. word is
// the command that the client has sent, for ACL LOG.
func (u *Users) Login(c *core.Client, name, password, word string) bool {
	attempt := credential{user: strings.Clone(name), passwordHash: aclstate.HashPassword(password)}
	u.setAttempt(c, &attempt)
	defer u.setAttempt(c, nil)
	u.cfg.AwaitConfirmed()
	if u.login(c, attempt) {
		return true
	}
	u.cfg.Refresh()
	if u.login(c, attempt) {
		return true
	}
	context := topLevel
	if c.State().InMulti {
		context = inMulti
	}
	u.keep(c, refusal{reason: "auth", context: context, object: word, user: name})
	return false
}

func (u *Users) setAttempt(c *core.Client, attempt *credential) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.provisional.setAttempt(c, attempt)
}

func (u *Users) login(c *core.Client, with credential) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !with.validIn(u.users) {
		return false
	}
	u.become(c, u.users[with.user], true)
	u.provisional.add(c, with)
	return true
}

// become is under mu, so that no change of users comes between.
func (u *Users) become(c *core.Client, user *aclstate.User, authenticated bool) {
	c.Change(func(s *core.ClientState) { s.User, s.Authenticated = strings.Clone(user.Name()), authenticated })
	u.bind(c, user)
}
