package admin

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/testnode"
	"coordd/resp"
)

// testStart is when the node of a rig started.
var testStart = time.UnixMilli(testnode.Epoch)

// rig is a test node with the admin commands.
type rig struct {
	testnode.Node

	blocked map[uint64]bool
	status  Status
	secure  Status // for those that speak TLS
	node    Node

	groups, secureGroups []GroupStatus

	reportsMaster bool // report-role master

	save    func() error // what SAVE does
	debug   string       // enable-debug-command
	stopped int          // calls of Stop
	pauses  []string     // what CLIENT PAUSE and UNPAUSE asked for
	stats   rigStats

	counters []Stat // of the section Stats
}

func newRig(t testing.TB) *rig {
	t.Helper()
	r := &rig{
		save: func() error { return nil }, debug: "no",
		node:   Node{Version: "0.1", RunID: "0123456789abcdef0123456789abcdef01234567", Started: testStart, Port: 6379, Ready: true, MaxClients: 10000},
		status: Status{Leads: true, LeaderAddr: "10.0.0.1:6379", Offset: 42},
	}
	groups, err := Groups(Config{
		Table:    r.CommandTable,
		Clients:  r.Clients,
		Unblock:  func(client uint64, withError bool) bool { return r.blocked[client] },
		Users:    rigUsers{r},
		Cluster:  r,
		Replicas: func(*core.Client, int64, time.Duration) (int64, resp.Reply) { return 0, resp.Reply{} },
		Node:     func() Node { return r.node },
		Keys:     func(db int) (keys, expires int) { return r.Engine.Keys(db) },
		Keyspace: r.keyspace,
		Read:     r.View,
		Control: &ClientControl{
			Clients: r.Clients, Users: rigUsers{r}, Pauses: r, Now: r.Now, AtPeers: func([]string) (int, error) { return 0, nil },
		},
		Statistics:   &r.stats,
		Save:         func() error { return r.save() },
		Stop:         func() { r.stopped++ },
		DebugCommand: func() string { return r.debug },
		Now:          r.Now,
		Stats:        r.statsOf,

		ReportsMaster: func() bool { return r.reportsMaster },
	})
	if err != nil {
		t.Fatal(err)
	}
	r.Start(testnode.Config{Commands: append(groups, elsewhere)})
	r.SetNow(testStart.Add(time.Minute))
	return r
}

func (r *rig) keyspace(core.GroupSet) (all Keyspace) {
	for db := range all {
		all[db].Keys, all[db].Expires = r.Engine.Keys(db)
	}
	return all
}

func (r *rig) statsOf(section string) []Stat {
	if section != "Stats" {
		return nil
	}
	return r.counters
}

// Reset implements transcript.Player, with an uptime of one minute.
func (r *rig) Reset() error {
	defer r.SetNow(testStart.Add(time.Minute))
	return r.Node.Reset()
}

// rigUsers are the users of a rig: there is one, with a password or without.
type rigUsers struct{ *rig }

func (u rigUsers) Passwordless() bool   { return u.Password == "" }
func (u rigUsers) Has(name string) bool { return name == core.DefaultUser }
func (u rigUsers) Login(c *core.Client, user, password, _ string) bool {
	ok := user == core.DefaultUser && (u.Password == "" || password == u.Password)
	if ok {
		c.Change(func(s *core.ClientState) { s.Authenticated = true })
	}
	return ok
}

// Status implements Cluster.
func (r *rig) Status(tls bool) Status {
	if tls {
		return r.secure
	}
	return r.status
}

// RaftStatus implements Cluster.
func (r *rig) RaftStatus(tls bool) RaftStatus {
	return RaftStatus{NodeID: "n1", Groups: either(tls, r.secureGroups, r.groups)}
}

// Pause implements Pauses.
func (r *rig) Pause(d time.Duration, all bool) {
	r.pauses = append(r.pauses, fmt.Sprint(d, all))
}

// Unpause implements Pauses.
func (r *rig) Unpause() { r.pauses = append(r.pauses, "over") }

// rigStats is what INFO tells of commands.
type rigStats struct {
	commands  []commands.CommandStat
	errors    []commands.ErrorStat
	latencies []commands.LatencyStat
}

func (s *rigStats) Commands() []commands.CommandStat  { return s.commands }
func (s *rigStats) Errors() []commands.ErrorStat      { return s.errors }
func (s *rigStats) Latencies() []commands.LatencyStat { return s.latencies }

// elsewhere are subcommands of CLIENT that other packages bring, for CLIENT HELP.
var elsewhere = core.Group{Name: "connection", Specs: []core.Spec{
	stub("client|caching", 3, "<YES | NO>", "Sets whether the keys of the next command are tracked, in OPTIN or OPTOUT mode."),
	stub("client|getredir", 2, "", "Returns the id of the connection that invalidations go to."),
	stub("client|tracking", -3, "<ON | OFF> [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]", "Enables or disables invalidation messages for client-side caching."),
	stub("client|trackinginfo", 2, "", "Returns the connection's tracking settings."),
}}

func stub(name string, arity int, syntax, summary string) core.Spec {
	return core.Spec{
		Name: name, Arity: arity, Flags: local, Since: "6.0.0", Syntax: syntax, Summary: summary,
		Conn: func(*core.Client, []string) resp.Reply { return resp.OK },
	}
}

// isElsewhere tells whether a row is not this package's own.
func isElsewhere(s *core.Spec) bool {
	return slices.ContainsFunc(elsewhere.Specs, func(e core.Spec) bool { return e.Name == s.Name })
}
