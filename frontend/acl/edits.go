package acl

import (
	"maps"

	aclstate "coordd/commands/state/acl"
	"coordd/internal/defaultuser"
)

// Own returns what this node's settings said about users when it started. It must not be changed.
func (u *Users) Own() defaultuser.Settings { return u.settings }

// EditsSince returns the changes that make the cluster's users follow what was edited in this node's settings
// since they were before: the new rules by name, or "" for a user to delete. Settings that the cluster does not
// override are in effect already, and need none.
//
// A default user that the settings no longer mention stays as it is, or one node's edit would open them all.
func (u *Users) EditsSince(before defaultuser.Settings, cluster Decided) map[string]string {
	stored := defaultuser.Cluster{Users: cluster.Users}.StoredUsers()
	if len(stored) == 0 {
		return nil
	}
	edits := map[string]string{}
	for _, users := range []map[string]string{before.Users, u.settings.Users} {
		for name := range users {
			if rules := u.settings.Users[name]; name != defaultuser.Name && rules != before.Users[name] {
				edits[name] = rules
			}
		}
	}
	earlier, _ := before.DefaultUser()
	rules, source := u.settings.DefaultUser()
	if current := stored[defaultuser.Name]; current != "" && rules != "" && rules != earlier {
		if source == defaultuser.Requirepass { // it says nothing about permissions
			rules = aclstate.Parse(u.commandIndex(), defaultuser.Name, current).WithPassword(u.cfg.Password).String()
		}
		edits[defaultuser.Name] = rules
	}
	maps.DeleteFunc(edits, func(name, rules string) bool { return stored[name] == rules })
	return edits
}
