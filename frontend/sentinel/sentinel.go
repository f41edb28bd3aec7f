package sentinel

import (
	"errors"
	"strings"
	"time"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/resp"
	"coordd/ring"
)

// Config is what the commands of this package need. All functions are called
// by many connections at once.
type Config struct {
	// MasterName is the name that clients ask for.
	MasterName string
	// Topology is the cluster as it is known now, with this node in Nodes. It
	// may wait briefly for an election.
	Topology func() ring.Topology
	// Offset is the index of the last entry of the first group that was applied
	// here. It must not wait.
	Offset func() uint64
	// NodeOffset is Offset for any node, as far as it is known here. If nil, Offset is used.
	NodeOffset func(id string) uint64
	// Drained, if set, reports whether a node is kept from leading.
	Drained func(id string) bool
	// Info is this node's INFO for a client.
	Info func(*core.Client) string
	// Failover hands the leadership of the first group to another node and returns
	// when that has happened, or with an error when it has not. It may wait.
	Failover func() error
	// FailoverTimeout is how long commands wait for a new leader. It is only shown.
	FailoverTimeout time.Duration
}

// sentinel is the receiver of the handlers.
type sentinel struct{ Config }

// Groups returns the commands of this package. It is an error to leave a field
// of the Config empty.
func Groups(cfg Config) ([]core.Group, error) {
	if cfg.MasterName == "" || cfg.Topology == nil || cfg.Offset == nil || cfg.Info == nil || cfg.Failover == nil || cfg.FailoverTimeout == 0 {
		return nil, errors.New("sentinel: every field of Config must be set")
	}
	if cfg.NodeOffset == nil {
		cfg.NodeOffset = func(string) uint64 { return cfg.Offset() }
	}
	s := &sentinel{cfg}
	return []core.Group{{Name: "sentinel", Specs: append(s.offered(), refused()...)}}, nil
}

func (s *sentinel) offered() []core.Spec {
	const admin = core.Admin
	return []core.Spec{
		{Name: "sentinel", Arity: -2, Flags: admin, Since: "2.8.4", Summary: "Reports the master and its replicas in the manner of Redis Sentinel."},
		{Name: "sentinel|ckquorum", Arity: 3, Flags: admin, Since: "2.8.4", Syntax: "master-name", Summary: "Checks whether enough nodes are reachable to elect a leader.", Conn: s.named(s.ckQuorum)},
		{Name: "sentinel|failover", Arity: 3, Flags: admin, Traits: trait.NeedsQuorum, Since: "2.8.4", Syntax: "master-name", Summary: "Makes another node the master.", Conn: s.named(s.failover)},
		{Name: "sentinel|get-master-addr-by-name", Arity: 3, Flags: admin, Since: "2.8.4", Syntax: "master-name", Summary: "Returns host and port of the master.", Conn: s.masterAddr},
		{Name: "sentinel|help", Arity: 2, Flags: core.Loading | core.Stale, Since: "6.2.0", Summary: "Lists the subcommands.", Conn: s.help},
		{Name: "sentinel|info-cache", Arity: -3, Flags: admin, Since: "3.2.0", Syntax: "master-name [master-name ...]", Summary: "Returns the INFO of this node only.", Conn: s.infoCache},
		{Name: "sentinel|is-master-down-by-addr", Arity: 6, Flags: admin, Since: "2.8.4", Syntax: "ip port current-epoch runid", Summary: "Reports whether this node considers the node at an address down; it never votes.", Conn: s.isDown},
		{Name: "sentinel|master", Arity: 3, Flags: admin, Since: "2.8.4", Syntax: "master-name", Summary: "Describes the master.", Conn: s.named(s.master)},
		{Name: "sentinel|masters", Arity: 2, Flags: admin, Since: "2.8.4", Summary: "Describes all masters, of which there is one.", Conn: s.masters},
		{Name: "sentinel|myid", Arity: 2, Flags: admin, Since: "6.2.0", Summary: "Returns the id of this node.", Conn: s.myID},
		{Name: "sentinel|pending-scripts", Arity: 2, Flags: admin, Since: "2.8.4", Summary: "Returns an empty list of pending scripts.", Conn: pendingScripts},
		{Name: "sentinel|replicas", Arity: 3, Flags: admin, Since: "5.0.0", Syntax: "master-name", Summary: "Describes the nodes that are not master.", Conn: s.named(s.replicas)},
		{Name: "sentinel|reset", Arity: 3, Flags: admin, Since: "2.8.4", Syntax: "pattern", Summary: "Counts the masters whose name matches a pattern; there is nothing to reset.", Conn: s.reset},
		{Name: "sentinel|sentinels", Arity: 3, Flags: admin, Since: "2.8.4", Syntax: "master-name", Summary: "Describes the other nodes as Sentinels.", Conn: s.named(s.sentinels)},
		{Name: "sentinel|slaves", Arity: 3, Flags: admin, Since: "2.8.0", Syntax: "master-name", Summary: "The old name of SENTINEL REPLICAS.", Conn: s.named(s.replicas)},
	}
}

// named is a subcommand about one master, whose name comes first.
func (s *sentinel) named(answer func(v view) resp.Reply) func(*core.Client, []string) resp.Reply {
	return func(client *core.Client, args []string) resp.Reply {
		if args[2] != s.MasterName {
			return errNoMaster
		}
		return answer(s.viewFor(client))
	}
}

// help is made of the rows that are offered.
func (s *sentinel) help(*core.Client, []string) resp.Reply {
	lines := []resp.Reply{resp.Simple("SENTINEL <subcommand> [<arg> [value] [opt] ...]. Subcommands are:")}
	for _, row := range s.offered() {
		if _, name, sub := strings.Cut(row.Name, "|"); sub {
			call := strings.TrimSpace(strings.ToUpper(name) + " " + row.Syntax)
			lines = append(lines, resp.Simple(call), resp.Simple("    "+row.Summary))
		}
	}
	return resp.Array(lines...)
}
