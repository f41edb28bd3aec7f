package offline

import (
	"coordd/internal/defaultuser"
	"coordd/server/internal/shared"
)

// describePassword says which password a restored or recovered node requires, and whether the operator
// has to act. wasRequired says that the old cluster is known to have required one.
func describePassword(c shared.Copy, wasRequired bool) (text string, warn bool) {
	const withoutSetting = "unless the node is started with requirepass or a 'user default' rule, "
	user := defaultuser.Decide(defaultuser.Settings{}, defaultuser.Cluster{Users: c.Users.Users, StartsAlone: true})
	switch {
	case user.Source == defaultuser.Stored && user.Open():
		return "clients will need no password: the stored default user has none, and overrides requirepass and aclfile", false
	case user.Source == defaultuser.Stored:
		return "clients will need the old cluster's password: the stored default user overrides requirepass and aclfile", false
	case !user.Open():
		return withoutSetting + "clients will need the old cluster's password", false
	case user.Forget || wasRequired:
		return "the old cluster's password came from requirepass or aclfile: " + withoutSetting + "clients will need no password", true
	}
	return withoutSetting + "clients will need no password", false
}
