package acl

import (
	aclstate "coordd/commands/state/acl"
	"coordd/commands/state/decided"
	"coordd/internal/defaultuser"
)

// DefaultUser returns this node's default user, and why. With startsAlone, it returns what applies
// to a node that is starting as the only member; see ForgetDefault.
func (u *Users) DefaultUser(startsAlone bool) defaultuser.Result {
	u.mu.Lock()
	settings, cluster := u.settings, u.cluster
	u.mu.Unlock()
	cluster.StartsAlone = startsAlone
	if u.cfg.RegularFile && cluster.Users[defaultuser.Name] != "" {
		settings.Users = u.usersInFile() // they affect only the warnings
	}
	return defaultuser.Decide(settings, cluster)
}

// usersInFile reads the aclfile again, since ACL SAVE or an edit for ACL LOAD may have changed it.
func (u *Users) usersInFile() map[string]string {
	file, content, err := u.cfg.Load()
	if err != nil {
		return u.settings.Users
	}
	rules, _ := u.parseFile(file, content) // ACL LOAD reports mistakes
	return rules
}

// SetPendingDefault takes the rules of another node's default user, which the cluster has yet to remember.
func (u *Users) SetPendingDefault(rules string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.cluster.Pending = rules
	u.update()
}

// RememberDefault has the cluster keep this node's default user, for nodes whose settings lack one.
// Call it again if it returns false.
func (u *Users) RememberDefault() (done bool) {
	index := u.Index() // first, so that a change in between makes the write fail
	user := u.DefaultUser(false)
	return !user.Remember || u.putRemembered(index, user.Rules)
}

// ForgetDefault undoes RememberDefault.
func (u *Users) ForgetDefault() { u.putRemembered(u.Index(), "") }

func (u *Users) putRemembered(index uint64, rules string) bool {
	change := decided.ChangeUsers(index, map[string]string{defaultuser.RememberedName: rules})
	return decided.HasChanged(u.cfg.Decide(change))
}

// Restricts reports whether rules of the default user keep a client without a password from doing everything.
// One that may run ACL SETUSER can lift any other limit. The rules "" restrict nothing.
func (u *Users) Restricts(rules string) bool {
	if rules == "" {
		return false
	}
	if !(defaultuser.Result{Rules: rules}).Open() {
		return true
	}
	judge := aclstate.Parse(u.commandIndex(), defaultuser.Name, rules).Authorizer()
	if judge == nil {
		return false
	}
	args := []string{"acl", "setuser", defaultuser.Name}
	spec, _ := u.cfg.Table().Resolve(args)
	_, isAllowed := judge.Judge(spec, args)
	return !isAllowed
}
