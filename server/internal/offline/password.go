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
	case user.Source == defaultuser.Stored:
		return describeAccess(user) + ": the stored default user overrides requirepass and aclfile", false
	case user.Forget, user.Open() && wasRequired:
		return "the old cluster's default user came from requirepass or aclfile: " + withoutSetting + describeAccess(user) + ", and may do everything", true
	}
	return withoutSetting + describeAccess(user), false
}

func describeAccess(user defaultuser.Result) string {
	switch {
	case user.Open():
		return "clients will need no password"
	case user.Enabled():
		return "clients will need the old cluster's password"
	}
	return "clients will have to log in as one of the stored users"
}
