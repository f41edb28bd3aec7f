package cluster

import (
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/ring"
)

// Config is what the commands of this package need. All functions are called
// by many connections at once.
type Config struct {
	// Topology is the cluster as it is known now, with this node in Nodes, for a client with or without TLS. It
	// may wait briefly for an election.
	Topology func(tls bool) ring.Topology
	// Offset is the index of the last entry of the first group that was applied
	// here. It must not wait.
	Offset func() uint64
	// ScanSlot calls f for the keys of a slot of a database, until all or at
	// least limit have been seen: all that was acknowledged before the call. It
	// may wait for a leader, and fails if there is none.
	ScanSlot func(db int, slot uint16, limit int, f func(key string)) error
	// Forget removes a node from the cluster for good. Of a node that was removed
	// before it says nothing, of one that nobody knows ErrUnknownNode. It waits
	// until the node has left, or returns a RefusedError.
	Forget func(id string) error
	// Started is when this node started.
	Started time.Time
	// Now is the node's clock.
	Now func() time.Time
	// PerMaster says that the advertised ports answer only for the groups that a node leads.
	PerMaster bool
	// Standalone, which may be nil, reports whether a client is to see a Redis without cluster
	// support. It can then use only the subcommands that Redis does not have.
	Standalone func(*core.Client) bool
	// Lost, which may be nil, reports whether a group has lost its quorum while the cluster goes on.
	Lost func(group int) bool
	// Maintainer, if not nil, enables CLUSTER DRAIN, UNDRAIN and REMOVE.
	Maintainer Maintainer
	// Placer, if not nil, enables CLUSTER REPLICATION-FACTOR.
	Placer Placer
	// Resharder, if not nil, enables CLUSTER RESHARD.
	Resharder Resharder
	// CountSlot counts the keys that ScanSlot would visit. If nil, ScanSlot is used.
	CountSlot func(db int, slot uint16) (int, error)
	// NodeOffset is Offset for any node, as far as it is known here. If nil, Offset is used.
	NodeOffset func(id string) uint64
	// Status returns the JSON reply of CLUSTER STATUS, which exists only if this is set.
	// It may wait for other nodes.
	Status func() ([]byte, error)
}

// ErrUnknownNode is Config.Forget's answer to an id that no node has.
var ErrUnknownNode = errors.New("unknown node")

// cluster is the receiver of the handlers.
type cluster struct{ Config }

// Groups returns the commands of this package. It is an error to leave a required field
// of the Config empty.
func Groups(cfg Config) ([]core.Group, error) {
	if cfg.Topology == nil || cfg.Offset == nil || cfg.ScanSlot == nil || cfg.Forget == nil || cfg.Started.IsZero() || cfg.Now == nil {
		return nil, errors.New("cluster: every field of Config must be set")
	}
	if cfg.NodeOffset == nil {
		cfg.NodeOffset = func(string) uint64 { return cfg.Offset() }
	}
	if cfg.CountSlot == nil {
		cfg.CountSlot = func(db int, slot uint16) (count int, err error) {
			err = cfg.ScanSlot(db, slot, math.MaxInt, func(string) { count++ })
			return count, err
		}
	}
	c := &cluster{cfg}
	specs := append(c.offered(), refused()...)
	for i, spec := range specs {
		if cfg.Standalone != nil && spec.Conn != nil && spec.Since != "coordd" {
			specs[i].Conn = commands.UnlessStandalone(cfg.Standalone, spec.Conn)
		}
	}
	return []core.Group{{Name: "cluster", Specs: specs}}, nil
}

// The flags that many rows share.
const (
	stale   = core.Stale
	varying = core.Stale | core.NonDeterministic
	hidden  = core.Stale | core.Admin
)

func (c *cluster) offered() []core.Spec {
	specs := []core.Spec{
		{Name: "asking", Arity: 1, Flags: core.Fast, Categories: []string{"connection"}, Since: "3.0.0", Summary: "Has no effect, because slots move without ASK redirects.", Conn: asking},
		{Name: "cluster", Arity: -2, Since: "3.0.0", Summary: "Inspects and manages nodes and slots in the manner of Redis Cluster."},
		{Name: "cluster|count-failure-reports", Arity: 3, Flags: hidden | core.NonDeterministic, Since: "3.0.0", Syntax: "node-id", Summary: "Counts the other nodes that report a node as failed: always 0, since nodes do not vote on that.", Conn: c.failureReports},
		{Name: "cluster|countkeysinslot", Arity: 3, Flags: stale, Traits: trait.NeedsQuorum, Since: "3.0.0", Syntax: "slot", Summary: "Counts the keys of a slot in the connection's database.", Conn: c.countKeys},
		{Name: "cluster|forget", Arity: 3, Flags: hidden, Traits: trait.NeedsQuorum, Since: "3.0.0", Syntax: "node-id", Summary: "Removes a node from the cluster permanently.", Conn: c.forget},
		{Name: "cluster|getkeysinslot", Arity: 4, Flags: varying, Traits: trait.NeedsQuorum, Since: "3.0.0", Syntax: "slot count", Summary: "Lists some keys of a slot in the connection's database.", Conn: c.getKeys},
		{Name: "cluster|help", Arity: 2, Flags: stale | core.Loading, Since: "5.0.0", Summary: "Lists the subcommands.", Conn: c.help},
		{Name: "cluster|info", Arity: 2, Flags: varying, Since: "3.0.0", Summary: "Returns the state of the cluster.", Conn: c.info},
		{Name: "cluster|keyslot", Arity: 3, Flags: stale, Since: "3.0.0", Syntax: "key", Summary: "Returns the slot of a key.", Conn: keySlot},
		{Name: "cluster|links", Arity: 2, Flags: varying, Since: "7.0.0", Summary: "Lists the connections between this node and the others.", Conn: c.links},
		{Name: "cluster|myid", Arity: 2, Flags: stale, Since: "3.0.0", Summary: "Returns the id of this node.", Conn: c.myID},
		{Name: "cluster|myshardid", Arity: 2, Flags: varying, Since: "7.2.0", Summary: "Returns the id of the shard that this node belongs to.", Conn: c.myShardID},
		{Name: "cluster|nodes", Arity: 2, Flags: varying, Since: "3.0.0", Summary: "Lists all nodes with their roles and slots.", Conn: c.nodes},
		{Name: "cluster|replicas", Arity: 3, Flags: hidden | core.NonDeterministic, Since: "5.0.0", Syntax: "node-id", Summary: "Lists the replicas of a master.", Conn: c.replicas},
		{Name: "cluster|shards", Arity: 2, Flags: varying | core.Loading, Since: "7.0.0", Summary: "Lists the masters with their slots and replicas.", Conn: c.shards},
		{Name: "cluster|slaves", Arity: 3, Flags: hidden | core.NonDeterministic, Since: "3.0.0", Syntax: "node-id", Summary: "The old name of CLUSTER REPLICAS.", Conn: c.replicas},
		{Name: "cluster|slots", Arity: 2, Flags: varying | core.Loading, Since: "3.0.0", Summary: "Lists all slots with the nodes that serve them.", Conn: c.slots},
	}
	if c.Status != nil {
		specs = append(specs, core.Spec{Name: "cluster|status", Arity: 2, Flags: varying | core.Dangerous | core.NoScript, SinceFeature: features.V2, Since: "coordd", Summary: "Reports the health of all nodes and Raft groups as JSON.", Conn: c.status})
	}
	specs = slices.Concat(specs, c.maintenance(), c.placement(), c.resharding())
	slices.SortFunc(specs, func(a, b core.Spec) int { return strings.Compare(a.Name, b.Name) })
	return specs
}

func (c *cluster) status(*core.Client, []string) resp.Reply {
	report, err := c.Status()
	if err != nil {
		return resp.Error("ERR " + err.Error())
	}
	return resp.Verbatim(string(report))
}

func asking(*core.Client, []string) resp.Reply { return resp.OK }
