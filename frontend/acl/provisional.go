package acl

import (
	"maps"
	"time"

	"coordd/commands/core"
	aclstate "coordd/commands/state/acl"
)

// credential is what a client logs in with.
type credential struct {
	user         string
	passwordHash string // "" for the implicit login of a new connection
}

func (c credential) validIn(known map[string]*aclstate.User) bool {
	user := known[c.user]
	return user != nil && user.Accepts(c.passwordHash)
}

type provisionalLogin struct {
	credential
	at       time.Time
	inherits bool        // pushes that another provisional credential has asked for
	attempt  *credential // of an AUTH that is waiting for the users to be confirmed
}

// provisionalLogins are the logins that a node has checked against users that may be out of date,
// because it has just started, or was paused or cut off. The changes that it receives until its users
// are confirmed may be older than these logins, so it checks them again. Later changes of passwords
// leave connections alone, as in Redis. Users.mu guards it.
type provisionalLogins struct {
	confirmed func(at time.Time) bool // see Config.Confirmed
	logins    map[*core.Client]*provisionalLogin
	pruneAt   int // the size at which closed connections are dropped
}

// add records a client's latest login, unless the users are confirmed.
func (p *provisionalLogins) add(c *core.Client, with credential) {
	now := time.Now()
	if p.confirmed(now) { // and so are all earlier logins
		p.logins, p.pruneAt = nil, 0
		return
	}
	if p.logins == nil {
		p.logins = map[*core.Client]*provisionalLogin{}
	}
	if len(p.logins) >= p.pruneAt {
		maps.DeleteFunc(p.logins, func(c *core.Client, _ *provisionalLogin) bool { return c.Ended() })
		p.pruneAt = 2 * len(p.logins)
	}
	login := &provisionalLogin{credential: with, at: now}
	if earlier := p.logins[c]; earlier != nil && !p.confirmed(earlier.at) && receivesPushes(c) {
		login.inherits = earlier.inherits || earlier.credential != with
	}
	p.logins[c] = login
}

func receivesPushes(c *core.Client) bool {
	state := c.State()
	return state.Listens() || state.Told()
}

// setAttempt notes the credential that a client is trying, or nil.
func (p *provisionalLogins) setAttempt(c *core.Client, attempt *credential) {
	if login := p.logins[c]; login != nil {
		login.attempt = attempt
	}
}

// revoked reports whether a change of the users takes a client's login away. It spares one that is
// logging in with a credential of the new users.
func (p *provisionalLogins) revoked(c *core.Client, before, after map[string]*aclstate.User) bool {
	login := p.logins[c]
	if login == nil || p.confirmed(login.at) {
		return false
	}
	if login.inherits {
		return true
	}
	if login.attempt != nil && login.attempt.validIn(after) && !receivesPushes(c) {
		login.credential = *login.attempt
	}
	return login.validIn(before) && !login.validIn(after)
}
