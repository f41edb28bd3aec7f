package defaultuser

import (
	"strings"
	"testing"
)

const (
	flagRules   = "on #flag ~* &* +@all"
	ownRules    = "on sanitize-payload #own ~* &* +@all"
	oldRules    = "on #old ~* &* +@all"
	storedRules = "on sanitize-payload #stored ~* &* +@all"
	offRules    = "off sanitize-payload resetchannels -@all"
)

type users = map[string]string

func TestDecide(t *testing.T) {
	settings := []struct {
		Settings
		rules  string // "" if they say nothing about the default user
		source Source
	}{
		{Settings{}, "", None},
		{Settings{PasswordHash: "flag"}, flagRules, Requirepass},
		{Settings{PasswordHash: "flag", Users: users{"app": ownRules}}, flagRules, Requirepass},
		{Settings{PasswordHash: "flag", Users: users{Name: ownRules}}, ownRules, Directive},
		{Settings{PasswordHash: "flag", Users: users{Name: ownRules}, HasACLFile: true}, ownRules, ACLFile},
		{Settings{PasswordHash: "flag", HasACLFile: true}, "", None},
		{Settings{Users: users{Name: OpenRules}}, OpenRules, Directive},
		{Settings{Users: users{Name: OpenRules}, HasACLFile: true}, OpenRules, ACLFile},
		{Settings{Users: users{Name: offRules}, HasACLFile: true}, offRules, ACLFile},
		{Settings{Users: users{"app": ownRules}, HasACLFile: true}, "", None},
	}
	clusters := []struct {
		Cluster
		withoutSetting Result
	}{
		{Cluster{}, Result{Rules: OpenRules, Source: None}},
		{Cluster{StartsAlone: true}, Result{Rules: OpenRules, Source: None}},
		{Cluster{Users: users{"team": offRules}}, Result{Rules: OpenRules, Source: None}},
		{Cluster{Pending: oldRules}, Result{Rules: oldRules, Source: Pending}},
		{Cluster{Users: users{RememberedName: oldRules}, Pending: ownRules}, Result{Rules: oldRules, Source: Remembered}},
		{Cluster{Users: users{RememberedName: oldRules}, StartsAlone: true}, Result{Rules: OpenRules, Source: None, Forget: true}},
		{Cluster{Users: users{RememberedName: oldRules, "team": offRules}, StartsAlone: true}, Result{Rules: oldRules, Source: Remembered}},
		{Cluster{Users: users{RememberedName: oldRules, Name: storedRules}, StartsAlone: true}, Result{Rules: storedRules, Source: Stored}},
		{Cluster{Users: users{RememberedName: oldRules, Name: OpenRules}}, Result{Rules: OpenRules, Source: Stored}},
	}
	for _, s := range settings {
		for _, c := range clusters {
			want := c.withoutSetting
			if s.source != None && want.Source != Stored {
				want = Result{Rules: s.rules, Source: s.source, Remember: s.rules != OpenRules, Forget: want.Forget && s.rules == OpenRules}
			}
			got := Decide(s.Settings, c.Cluster)
			if got.Rules != want.Rules || got.Source != want.Source || got.Remember != want.Remember || got.Forget != want.Forget {
				t.Errorf("%+v in %+v: got %+v, want %+v", s.Settings, c.Cluster, got, want)
			}
			checkWarnings(t, s.Settings, c.Cluster, got)
		}
	}
}

func checkWarnings(t *testing.T, s Settings, c Cluster, r Result) {
	t.Helper()
	overridesCluster := r.Source != Stored && c.Users[RememberedName] != ""
	text := strings.Join(r.Warnings, "\n")
	for part, want := range map[string]bool{
		"requirepass has no effect": s.PasswordHash != "" && r.Rules != flagRules,
		"requires the password":     r.Rules == oldRules,
		"need no password":          r.Rules == OpenRules && (overridesCluster || s.HasACLFile || s.PasswordHash != ""),
		"#":                         false,
	} {
		if strings.Contains(text, part) != want {
			t.Errorf("%+v gives %+v; want %q: %v", s, r, part, want)
		}
	}
}

func TestDeclaredUsersAreReportedIfTheStoredOnesDiffer(t *testing.T) {
	for _, c := range []struct {
		own, stored users
		ignored     bool
	}{
		{users{"app": ownRules}, nil, false},
		{users{"app": ownRules}, users{RememberedName: oldRules}, false},
		{users{"app": ownRules}, users{"app": ownRules, Name: storedRules}, false},
		{users{"app": ownRules}, users{"app": storedRules}, true},
		{users{"app": ownRules}, users{"app": ownRules, "team": ownRules}, true},
		{users{"app": ownRules}, users{Name: storedRules}, true},
		{users{Name: ownRules}, users{Name: ownRules}, false},
		{users{Name: ownRules}, users{Name: storedRules}, true},
	} {
		for _, inFile := range []bool{false, true} {
			r := Decide(Settings{Users: c.own, HasACLFile: inFile}, Cluster{Users: c.stored})
			if strings.Contains(strings.Join(r.Warnings, "\n"), "no effect") != c.ignored {
				t.Errorf("%+v, in a file: %v; got %q", c, inFile, r.Warnings)
			}
		}
	}
}
