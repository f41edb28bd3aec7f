package defaultuser

import (
	"maps"
	"slices"
)

// warnings lists the settings that have no effect, and results that an operator may not expect.
func warnings(s Settings, c Cluster, r Result) []string {
	all := []string{ignoredPassword(s, r), ignoredUsers(s, c), unexpectedAccess(s, c, r)}
	return slices.DeleteFunc(all, func(text string) bool { return text == "" })
}

func ignoredPassword(s Settings, r Result) string {
	switch {
	case s.PasswordHash == "" || r.accepts(s.PasswordHash):
		return ""
	case r.Source == Stored:
		return "requirepass has no effect: the default user stored in the cluster takes precedence, as after CONFIG SET requirepass; " +
			"an edit of the setting takes effect at the next start"
	case s.HasACLFile:
		return "requirepass has no effect: aclfile takes precedence; set the password in a 'user default' line there"
	}
	return "requirepass has no effect: the 'user default' directive takes precedence; set the password there"
}

// ignoredUsers compares the default user only if both sides have one.
func ignoredUsers(s Settings, c Cluster) string {
	own, stored := maps.Clone(s.Users), c.StoredUsers()
	if len(stored) == 0 {
		return ""
	}
	except := ""
	if own[Name] != "" && stored[Name] == "" {
		except = " except on the default user"
	}
	if own[Name] == "" || stored[Name] == "" {
		delete(own, Name)
		delete(stored, Name)
	}
	switch {
	case len(own) == 0 && !s.HasACLFile, maps.Equal(own, stored):
		return ""
	case s.HasACLFile:
		return "aclfile has no effect" + except + ": the users stored in the cluster differ and take precedence; " +
			"ACL LOAD applies the file, and ACL SAVE overwrites it"
	}
	return "user directives have no effect" + except + ": the users stored in the cluster take precedence; an edited directive takes effect at the next start"
}

func unexpectedAccess(s Settings, c Cluster, r Result) string {
	dropped := r.Forget && r.Source == None
	inherited := r.Source == Remembered || r.Source == Pending
	remembered := Result{Rules: c.Users[RememberedName]}
	switch {
	case dropped && remembered.Open():
		return "the default user may do everything again: a single node without stored users drops its rules with the setting"
	case dropped:
		return "clients need no password any more: a single node without stored users drops it with the setting; " +
			"to keep it, start with requirepass or a 'user default' rule"
	case inherited && r.Open():
		return "clients need no password: this node has no requirepass or 'user default' rule in effect, " +
			"so it takes the default user of the last node that had one"
	case inherited && !r.Enabled():
		return "this node has no requirepass or 'user default' rule in effect, so that user is off, as on the last node that had one; " +
			"to change that, run ACL SETUSER default"
	case inherited:
		return "this node has no requirepass or 'user default' rule in effect, so it requires the password of the last node that had one; " +
			`to remove the password, run CONFIG SET requirepass ""`
	case !r.Open():
		return ""
	case s.HasACLFile && r.Source != Stored:
		return "clients need no password: aclfile has no 'user default' line that sets one or turns that user off"
	case s.HasACLFile:
		return "clients need no password: the default user stored in the cluster has none; give 'user default' a password in aclfile and run ACL LOAD"
	case s.PasswordHash != "":
		return "clients need no password, although requirepass is set"
	case r.Source == Directive && remembered.Rules != "" && !remembered.Open():
		return "clients need no password: this node's 'user default' directive overrides the password that the cluster remembers"
	}
	return ""
}
