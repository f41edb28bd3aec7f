package topology

import (
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/internal/resputil"
	"coordd/internal/syntax"
	"coordd/resp"
	"coordd/ring"
)

var routesUsage = syntax.NewUsage("routes", "[epoch [UNORDERED]]", nil)

// Routes answers ROUTES, by which the client packages send writes to the leaders.
type Routes struct {
	View *View
	// Events returns the classes of keyspace events that are published.
	Events func() core.EventClass
	// Process returns what the next client IDs of another node have above their counter, or 0 if it should get no routes.
	Process func(node string) uint64
}

// Specs returns the command.
func (r Routes) Specs() core.Group {
	const flags = core.Loading | core.Stale | core.NoScript | core.Fast
	return core.Group{Name: "connection", Specs: []core.Spec{{
		Name: "routes", Arity: -1, Flags: flags, SinceFeature: features.V7, Since: "coordd", Conn: r.reply,
		Syntax: routesUsage.Syntax, Summary: "Returns where writes take the fewest hops: the group of each slot, and the leader of each group.",
	}}}
}

func (r Routes) reply(c *core.Client, args []string) resp.Reply {
	unordered := len(args) == 3 && strings.EqualFold(args[2], "UNORDERED")
	if len(args) > 2 && !unordered {
		return routesUsage.SyntaxError(args)
	}
	m, known := r.View.Raft.Map(), int64(-1)
	if len(args) > 1 {
		var isNumber bool
		known, isNumber = core.ParseInt(args[1])
		if !isNumber {
			return resputil.ErrNotInteger
		}
	}
	slots := resp.Null
	if known != int64(m.Epoch) {
		slots = resp.Bulk(groupsOfSlots(m.Ring))
	}
	leaders := slices.Repeat([]resp.Reply{resp.Null}, m.Ring.Groups())
	if r.mayRoute(c) && (unordered || len(leaders) == 1 || !r.writesCauseEvents()) {
		t := r.View.Current().For(c.TLS())
		for i := range leaders {
			leaders[i] = r.leader(t, i+1, c.TLS())
		}
	}
	return resp.Array(resp.Int(int64(m.Epoch)), slots, resp.Array(leaders...))
}

// groupsOfSlots has a byte for each slot, with the index of its group. It is empty for a single group.
func groupsOfSlots(r ring.Ring) string {
	if r.Groups() == 1 {
		return ""
	}
	groups := make([]byte, ring.Slots)
	for slot := range groups {
		groups[slot] = byte(r.Owner(uint16(slot)) - 1)
	}
	return string(groups)
}

// mayRoute reports whether a client's writes mean the same at another node's ordinary port. With stale
// reads, the client would no longer see them at once.
func (r Routes) mayRoute(c *core.Client) bool {
	s := r.View.Settings
	onClusterPort := c.Scope() != nil && s.Redirect == "no"
	return !onClusterPort && s.Reads != "stale"
}

// writesCauseEvents reports whether a client's writes publish. Messages from several groups keep their order only on one
// connection. That matters to callers without UNORDERED, which may route a program's own writes.
func (r Routes) writesCauseEvents() bool {
	const channels = core.EventsByKey | core.EventsByName | core.SubkeyChannels
	return r.Events()&^(channels|core.ExpiredEvents|core.EvictedEvents|core.MissEvents) != 0
}

// leader returns null if a group's writes should stay at this node.
func (r Routes) leader(t ring.Topology, group int, tls bool) resp.Reply {
	id, _ := r.View.Raft.Leader(group)
	node, known := t.Node(id)
	if !known || id == t.Self {
		return resp.Null
	}
	process := r.Process(id)
	hasPort := !node.NoClientPort && (!tls || node.TLSPort != 0)
	if process == 0 || !hasPort || r.View.PeerIsLeaving(id) {
		return resp.Null
	}
	host, port := node.Client()
	return resp.Array(resp.Bulk(host), resp.Int(int64(port)), resp.Int(int64(process)))
}
