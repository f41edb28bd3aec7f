package acl

import (
	"fmt"

	aclstate "coordd/commands/state/acl"
)

// Declaration is a user directive of a config file.
type Declaration struct {
	Source string // where it is written, for errors
	Name   string
	Rules  []string
}

// Declare adds to the users that apply until the cluster stores its own. A declaration
// replaces any earlier user of that name. Call it after Start, before clients connect.
func (u *Users) Declare(declared []Declaration) error {
	parser := u.parser()
	for _, d := range declared {
		if aclstate.HasBlank(d.Name) {
			return fmt.Errorf("%s: a user name cannot contain spaces or null characters", d.Source)
		}
		rules, unmatched := aclstate.JoinSelectors(d.Rules)
		if unmatched != "" {
			return fmt.Errorf("%s: unmatched parenthesis in a selector", d.Source)
		}
		user := parser.NewUser(d.Name)
		for i, rule := range rules {
			if why := parser.Apply(user, rule); why != "" {
				return fmt.Errorf("%s: %s: %s", d.Source, nameRule(d.Name, rules, i), why)
			}
		}
		u.settings.Users[d.Name] = user.String()
	}
	u.Adopt(Decided{})
	return nil
}
