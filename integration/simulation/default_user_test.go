package simulation

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/health"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
	"coordd/raftfsm"
	"coordd/resp"
	"coordd/server/standalone"
)

// A passwordSource is a way to give a node its default user.
type passwordSource struct {
	flag, value string
	inFile      bool
	password    string // "" for none
	decides     bool   // whether it says anything about the default user
}

var passwordSources = []passwordSource{
	{},
	{flag: "requirepass", value: "own", password: "own", decides: true},
	{flag: "requirepass-file", value: "own", inFile: true, password: "own", decides: true},
	{flag: "aclfile", value: "user default on >own ~* &* +@all", inFile: true, password: "own", decides: true},
	{flag: "aclfile", value: "user default on nopass ~* &* +@all", inFile: true, decides: true},
	{flag: "aclfile", value: "user app on >app", inFile: true},
	{flag: "user", value: "default on >own ~* &* +@all", password: "own", decides: true},
	{flag: "user", value: "default on nopass ~* &* +@all", decides: true},
}

func (s passwordSource) flags(t *testing.T) []string {
	if s.flag == "" {
		return nil
	}
	if !s.inFile {
		return []string{"--" + s.flag, s.value}
	}
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(s.value), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{"--" + s.flag, path}
}

// A startCase is a cell of the table in SECURITY.md. Unless it is the first start, the cluster has run with
// requirepass "old".
type startCase struct {
	start  string
	stored string // the name of a user that a command has stored, with the password "stored"
	source passwordSource
}

// isEdit reports whether the node has run with other settings before.
func (c startCase) isEdit() bool {
	return strings.HasPrefix(c.start, "restart") || c.start == "recover"
}

func (c startCase) password() string {
	switch {
	case c.stored == "default" && !(c.isEdit() && c.source.decides):
		return "stored"
	case c.source.decides:
		return c.source.password
	case c.stored != "", c.start == "join", c.start == "restart":
		return "old"
	}
	return ""
}

func TestDefaultUserAtEveryStart(t *testing.T) {
	for _, start := range []string{"first", "join", "restart", "restart alone", "restore", "recover"} {
		for _, stored := range []string{"", "team", "default"} {
			for _, source := range passwordSources {
				if start == "first" && stored != "" {
					continue
				}
				t.Run(fmt.Sprint(start, "/", stored, "/", source.flag, " ", source.value), func(t *testing.T) {
					if source.flag != "" {
						short.Skip(t)
					}
					sim.Run(t, cluster.Options{Nodes: 2}, startCase{start, stored, source}.run)
				})
			}
		}
	}
}

func (c startCase) run(t *testing.T, sc *sim.Cluster) {
	n, flags, want := sc.Nodes[0], c.source.flags(t), c.password()
	if c.start != "first" {
		n = c.prepare(t, sc)
	}
	if c.start == "join" {
		flags = append(flags, "--join", joinList(sc.Nodes[:1]))
	}
	earlier := len(n.Log())
	sim.MachineOf(n).Start(t, flags)
	conn := connectAtOnce(t, n)
	if want != "" {
		conn.expect("PING", "-NOAUTH ...")
		for _, password := range []string{"old", "own", "stored"} {
			conn.expect("AUTH "+password, map[bool]string{true: "OK", false: wrongPassword}[password == want])
		}
	}
	conn.expect("GET k", "nil")
	time.Sleep(time.Second) // group 0 has a leader too

	var report health.Report
	if err := json.Unmarshal([]byte(conn.expect("CLUSTER STATUS", "{...}").Str), &report); err != nil {
		t.Fatal(err)
	}
	status, log := report.Node(report.ReportedBy), n.Log()[earlier:]
	if status.Password == nil || status.Password.Required != (want != "") {
		t.Errorf("the status has %+v", status.Password)
	}
	replaced := c.stored == "default" && c.source.flag != "" || c.stored != "" && c.source.flag == "aclfile"
	replaced = replaced && !(c.isEdit() && c.stored == "default")
	for text, expected := range map[string]bool{"requires the password": want == "old", "no effect": replaced} {
		if strings.Contains(log, text) != expected || strings.Contains(status.Warning, text) != expected {
			t.Errorf("%q is expected: %v; the status has %q", text, expected, status.Warning)
		}
	}
	dropped := want == "" && !c.source.decides && c.start != "first"
	if strings.Contains(log, "no password any more") != dropped {
		t.Errorf("the password was dropped: %v; the log disagrees", dropped)
	}
}

// prepare runs the old cluster, and returns the node that is to start.
func (c startCase) prepare(t *testing.T, sc *sim.Cluster) *cluster.Node {
	first, second := sc.Nodes[0], sc.Nodes[1]
	sim.MachineOf(first).Start(t, []string{"--requirepass", "old"})
	admin := connectAtOnce(t, first)
	admin.expect("AUTH old", "OK")
	time.Sleep(2 * time.Second) // the cluster remembers the password
	if c.stored != "" {
		admin.expect("ACL SETUSER "+c.stored+" on resetpass >stored", "OK")
	}
	switch c.start {
	case "restart":
		startWith(t, second, "--requirepass old", sc.Nodes[:1])
		awaitReady(t, second)
		second.Stop(t)
	case "restart alone":
		first.Stop(t)
		return first
	case "restore":
		var file bytes.Buffer
		for part := admin.expect("DUMPALL STREAM", "..."); part.Kind == resp.BulkKind; part = admin.receive("...") {
			file.WriteString(part.Str)
		}
		restored, err := standalone.Restore(sim.MachineOf(second).Dir(), "wal", &file)
		if err != nil {
			t.Fatal(err)
		}
		c.checkForecast(t, fmt.Sprint(restored.Password, restored.Warnings))
	case "recover":
		first.Stop(t)
		if _, err := standalone.Recover(sim.MachineOf(first).Dir(), standalone.RecoverOptions{}, func(findings []raftfsm.Finding) error {
			c.checkForecast(t, fmt.Sprint(findings))
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		return first
	}
	return second
}

// checkForecast checks what restore or recover says about a start without settings.
func (c startCase) checkForecast(t *testing.T, output string) {
	c.source = passwordSource{}
	want := "will need the old cluster's password"
	if c.password() == "" {
		want = "will need no password"
	}
	if !strings.Contains(output, want) {
		t.Errorf("%s does not say %q: %s", c.start, want, output)
	}
}

func TestWarningAboutTheACLFileFollowsTheFile(t *testing.T) {
	flags := passwordSource{flag: "aclfile", value: "user app on >app", inFile: true}.flags(t)
	simulate(t, 1, strings.Join(flags, " "), func(t *testing.T, c *sim.Cluster) {
		check := func(command string, differs bool) {
			t.Helper()
			status := connect(t, c.Nodes[0]).send(command, "CLUSTER STATUS").receive("OK", "{...}").Str
			if strings.Contains(status, "aclfile has no effect") != differs {
				t.Errorf("after %s: %s", command, status)
			}
		}
		check("ACL SETUSER team on", true)
		check("ACL SAVE", false)
		if err := os.WriteFile(flags[1], []byte("user other on >other"), 0o600); err != nil {
			t.Fatal(err)
		}
		check("ACL LOAD", false)
	})
}
