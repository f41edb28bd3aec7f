package main

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/health"
	"coordd/server/servertest"
)

func TestStatusObeysACLs(t *testing.T) {
	addr := servertest.Start(t).Addr()
	conn, err := (&remote.Options{Addr: addr}).Dial(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for _, rules := range []string{"monitor on >-secret +cluster|status", "app on nopass +@all -@dangerous"} {
		if _, err := conn.Call(strings.Fields("ACL SETUSER " + rules)...); err != nil {
			t.Fatal(err)
		}
	}
	table := output(t, "status", "-addr", addr, "--user", "monitor", "-a", "-secret")
	for _, want := range []string{`healthy, tolerates 0 more failures`, `Fullest disk: +\d+ MB free, \d+ MB required`, addr + ` +up +leader +0-1 `, `\n1 +16384 +` + addr} {
		if !regexp.MustCompile(want).MatchString(table) {
			t.Errorf("no match for %s in:\n%s", want, table)
		}
	}
	if err := run(t.Context(), []string{"status", "--addr", addr, "--user", "app"}, io.Discard, io.Discard); remote.Code(err) != "NOPERM" {
		t.Errorf("without the permission: %v", err)
	}
}

func TestStatusPrintsWarnings(t *testing.T) {
	var out strings.Builder
	err := printStatus(&out, health.Report{Nodes: []health.Node{{ID: "0123456789", Addr: "a:1", Warning: "maxmemory is not set"}}})
	if err != nil || !regexp.MustCompile(`Warning: +node a:1: maxmemory is not set`).MatchString(out.String()) {
		t.Errorf("%v\n%s", err, &out)
	}
}

func TestStatusNamesTheNodesWhosePasswordsDiffer(t *testing.T) {
	required := health.Node{Addr: "a:1", Up: true, Password: &health.Password{Required: true, Source: "requirepass"}}
	for want, other := range map[string]health.Node{
		"required (requirepass)":                               {Addr: "b:1"},
		"required (requirepass) on a:1":                        {Addr: "b:1", Up: true},
		"none (aclfile) on b:1; required (requirepass) on a:1": {Addr: "b:1", Up: true, Password: &health.Password{Source: "aclfile"}},
	} {
		if got := strings.Join(passwordTexts([]health.Node{required, other}), "; "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
