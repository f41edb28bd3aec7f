package acl

import "fmt"

// Declaration is a user directive of a config file.
type Declaration struct {
	Source string // where it is written, for errors
	Name   string
	Rules  []string
}

// Declare adds to the users that apply until the cluster stores its own. A declaration
// replaces any earlier user of that name. Call it after Start, before clients connect.
func (u *Users) Declare(users []Declaration) error {
	g := u.grammar()
	for _, d := range users {
		if hasBlank(d.Name) {
			return fmt.Errorf("%s: a user name cannot contain spaces or null characters", d.Source)
		}
		rules, unmatched := joinSelectors(d.Rules)
		if unmatched != "" {
			return fmt.Errorf("%s: unmatched parenthesis in a selector", d.Source)
		}
		user := newUser(d.Name, g.allChannels)
		for i, rule := range rules {
			if why := g.apply(user, rule); why != "" {
				return fmt.Errorf("%s: %s: %s", d.Source, nameRule(d.Name, rules, i), why)
			}
		}
		u.settings.Users[d.Name] = user.String()
	}
	u.Adopt(Decided{})
	return nil
}
