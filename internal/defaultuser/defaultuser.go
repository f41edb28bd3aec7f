// Package defaultuser decides the rules of a node's default user from its settings and the state of
// its cluster. The node, its log, coordd status, restore and recover all use that one result.
// SECURITY.md shows it as a table.
//
// Rules have the form of ACL LIST: they begin with "on" or "off", which "nopass" may follow, and
// have passwords as "#" and their SHA-256.
package defaultuser

import (
	"maps"
	"slices"
	"strings"
)

const (
	// Name is the name of the default user.
	Name = "default"
	// RememberedName is where the cluster keeps, among its users, the default user of the last node
	// that started with one. No user can have this name.
	RememberedName = "configured default"
	// OpenRules are the rules of a default user that nothing has set.
	OpenRules = "on nopass sanitize-payload ~* &* +@all"
)

// Source says where the rules come from. The values appear in coordd status.
type Source string

// The sources, in order of precedence.
const (
	Stored      Source = "stored in the cluster"
	ACLFile     Source = "aclfile"
	Directive   Source = "user directive"
	Requirepass Source = "requirepass"
	Remembered  Source = "remembered by the cluster"
	Pending     Source = "from another node"
	None        Source = "not set"
)

// Settings are a node's own sources of users.
type Settings struct {
	PasswordHash string            // of requirepass; "" without it
	Users        map[string]string // the rules in aclfile or in user directives, by name
	HasACLFile   bool
}

// Cluster is the state of the cluster, as far as a node knows it.
type Cluster struct {
	Users map[string]string // the stored rules by name, and RememberedName
	// Pending is the default user of another node, which the cluster has yet to remember.
	Pending string
	// StartsAlone means that the node is starting as the only member, as it does after a restore or recovery.
	StartsAlone bool
}

// StoredUsers returns the users that commands have stored. If there are any, they replace Settings.Users.
func (c Cluster) StoredUsers() map[string]string {
	users := maps.Clone(c.Users)
	delete(users, RememberedName)
	return users
}

// Result is the default user of a node.
type Result struct {
	Rules  string
	Source Source

	Remember bool     // the cluster should remember Rules, for nodes without a setting
	Forget   bool     // the cluster should forget what it remembers
	Warnings []string // for the operator; none contains a credential
}

// Decide returns a node's default user.
func Decide(s Settings, c Cluster) Result {
	own, ownSource := s.DefaultUser()
	remembered := c.Users[RememberedName]
	// As when Redis restarts without requirepass, nothing else relies on the password.
	mayForget := remembered != "" && c.StartsAlone && len(c.StoredUsers()) == 0
	var r Result
	switch {
	case c.Users[Name] != "":
		r = Result{Rules: c.Users[Name], Source: Stored}
	case own == OpenRules: // it must not open the other nodes
		r = Result{Rules: own, Source: ownSource, Forget: mayForget}
	case own != "":
		r = Result{Rules: own, Source: ownSource, Remember: own != remembered}
	case mayForget:
		r = Result{Rules: OpenRules, Source: None, Forget: true}
	case remembered != "":
		r = Result{Rules: remembered, Source: Remembered}
	case c.Pending != "":
		r = Result{Rules: c.Pending, Source: Pending}
	default:
		r = Result{Rules: OpenRules, Source: None}
	}
	r.Warnings = warnings(s, c, r)
	return r
}

// DefaultUser returns what the settings say about the default user. As in Redis, an aclfile
// overrides requirepass even if it does not mention that user.
func (s Settings) DefaultUser() (rules string, source Source) {
	switch rules = s.Users[Name]; {
	case rules != "" && s.HasACLFile:
		return rules, ACLFile
	case rules != "":
		return rules, Directive
	case s.PasswordHash != "" && !s.HasACLFile:
		return "on #" + s.PasswordHash + " ~* &* +@all", Requirepass
	}
	return "", None
}

// Open reports whether clients get in without a password.
func (r Result) Open() bool { return strings.HasPrefix(r.Rules, "on nopass") }

// Enabled reports whether the user is on.
func (r Result) Enabled() bool { return strings.HasPrefix(r.Rules, "on ") }

func (r Result) accepts(passwordHash string) bool {
	return r.Enabled() && slices.Contains(strings.Fields(r.Rules), "#"+passwordHash)
}
