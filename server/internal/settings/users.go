package settings

import (
	"coordd/frontend/acl"
	"coordd/resp"
)

// completeUsers splits the user directives. Package acl validates their rules.
func (s *Settings) completeUsers(values Values) error {
	last, ok := values["user"]
	if !ok {
		return nil
	}
	if s.ACLFile != "" {
		return last.invalid("%s also defines users: use only one", values["aclfile"].From)
	}
	for _, g := range last.occurrences() {
		words, err := resp.SplitArgs(g.Text)
		if err != nil || len(words) == 0 {
			return g.invalid("expected a user name and ACL rules, with balanced quotes")
		}
		s.Users = append(s.Users, acl.Declaration{Source: g.From, Name: words[0], Rules: words[1:]})
	}
	return nil
}
