package acl

import "testing"

func TestLoginNeedsAnEnabledUserAndItsPassword(t *testing.T) {
	const (
		noAuth  = "NOAUTH Authentication required."
		refused = "WRONGPASS invalid username-password pair or user is disabled."
	)
	for _, c := range []struct{ rules, withoutLogin, rightPassword, wrongPassword string }{
		{"on nopass", "PONG", "OK", "OK"},
		{"on >secret", noAuth, "OK", refused},
		{"on resetpass", noAuth, refused, refused},
		{"off nopass", noAuth, refused, refused},
		{"off >secret", noAuth, refused, refused},
		{"off resetpass", noAuth, refused, refused},
	} {
		t.Run(c.rules, func(t *testing.T) {
			r := newRig(t)
			for _, user := range []string{"eve", "default"} {
				r.expect("admin: ACL SETUSER " + user + " " + c.rules + " -> OK")
				r.expect("right: AUTH " + user + " secret -> " + c.rightPassword)
				r.expect("wrong: AUTH " + user + " other -> " + c.wrongPassword)
			}
			r.expect("anonymous: PING -> " + c.withoutLogin)
		})
	}
}
