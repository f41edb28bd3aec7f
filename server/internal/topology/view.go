// Package topology is one node's view of the cluster: its nodes, groups and leaders, as CLUSTER,
// SENTINEL, ROLE and redirects show them. It needs no quorum, so it works during an outage.
//
// Two facts stay outside the log. Nodes exchange their cluster and Sentinel ports directly, since in the
// registry those of a node that went back to an older binary would stay advertised. And each
// keeps the members' addresses in a file: the registry is out of date until a leader supplies
// the commit index, and a node that starts cut off must still send clients to the others.
package topology

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"coordd/frontend/shard"
	"coordd/internal/reshardplan"
	"coordd/internal/textfile"
	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/internal/peerstatus"
	"coordd/server/internal/settings"
	"coordd/server/internal/shards"
)

const (
	cacheAge     = 20 * time.Millisecond  // after a failover all clients ask at once
	electionWait = 500 * time.Millisecond // for an election or a leadership transfer

	membersFile  = "members.json"
	saveInterval = 250 * time.Millisecond
)

// Raft is the part of shards.Raft that a View uses.
type Raft interface {
	ID() string
	Members() []raftfsm.Member
	Removed() []string
	Silent(node string) time.Duration
	Groups() int
	Map() *shard.Map
	Placed() bool
	Placement() raftfsm.Placement
	Info(group int) ring.GroupInfo
	Leader(group int) (node string, term uint64)
	HasLeader(group int) bool
	Servers(group int) []raftfsm.Server
	KnownIndex(group int, node string) uint64
}

// View answers questions about the cluster. It is safe for concurrent use.
type View struct {
	Raft     Raft
	Settings *settings.Settings
	Started  time.Time
	Running  context.Context // ends when the node stops
	Log      *slog.Logger

	PeerPorts     func(id string) peerstatus.Ports
	PeerIsLeaving func(id string) bool

	owners      atomic.Pointer[slotOwners]
	plan        atomic.Pointer[reshardplan.Plan] // nil if there never was one
	lastMaster  atomic.Value                     // a string; see ring.Topology.LastMaster
	saved       atomic.Value                     // the []raftfsm.Member in membersFile
	substitutes atomic.Value                     // the last ring.Topology.Substitutes
	elections   elections                        // of idle groups

	mu     sync.Mutex // guards all below
	cached ring.Topology
	until  time.Time
}

// Current returns a topology that is at most 20 ms old.
func (v *View) Current() ring.Topology {
	v.mu.Lock()
	defer v.mu.Unlock()
	// A client whose write just succeeded must not be told that there is no leader.
	leaderless := slices.ContainsFunc(v.cached.Groups, func(g ring.GroupInfo) bool { return g.LeaderID == "" })
	if now := time.Now(); leaderless || now.After(v.until) || v.cached.Ring != v.Raft.Map().Ring {
		v.cached, v.until = v.Build(), now.Add(cacheAge)
	}
	return v.cached
}

// Build is Current without the cache. The epoch is the sum of all terms and the registry's index,
// so that it grows with every election, membership change and slot move.
func (v *View) Build() ring.Topology {
	t := ring.Topology{Self: v.Raft.ID(), AnyHost: v.Settings.AdvertiseLocal, Ring: v.Raft.Map().Ring}
	t.Epoch = v.Raft.KnownIndex(shards.Registry, t.Self)
	for id := 0; id <= v.Raft.Groups(); id++ {
		_, term := v.Raft.Leader(id)
		if t.Epoch += term; id <= t.Ring.Groups() {
			t.Groups = append(t.Groups, v.Raft.Info(id))
		}
	}
	t.Nodes = v.knownNodes(t.Group(shards.Registry).LeaderID == "")
	t.Leaving = v.leaving(t)
	if leader := t.Group(shards.First).LeaderID; leader != "" {
		v.lastMaster.Store(leader)
	}
	v.substitutes.Store(t.Substitutes())
	t.LastMaster, _ = v.lastMaster.Load().(string)
	return t
}

// leaving returns the other nodes that are being removed, or wait for that. One that is down has given
// up waiting, and is shown like any failed member.
func (v *View) leaving(t ring.Topology) []string {
	ids := slices.DeleteFunc(v.Raft.Removed(), func(id string) bool {
		return !slices.ContainsFunc(t.Groups, func(g ring.GroupInfo) bool { return g.IsVoter(id) })
	})
	for _, n := range t.Nodes {
		if !n.Down() && v.PeerIsLeaving(n.ID) {
			ids = append(ids, n.ID)
		}
	}
	return slices.DeleteFunc(ids, func(id string) bool { return id == t.Self })
}

// ClientLeader returns the node that clients take for a group's leader, or "" if there is none.
func (v *View) ClientLeader(group int) string {
	leader, _ := v.Raft.Leader(group)
	substitutes, _ := v.substitutes.Load().(map[string]string)
	return cmp.Or(substitutes[leader], leader)
}

// knownNodes returns the nodes in the order of their IDs. While the registry has no leader, the
// saved addresses take precedence.
func (v *View) knownNodes(leaderless bool) []ring.Node {
	s, self, members := v.Settings, v.Raft.ID(), v.Raft.Members()
	if saved, _ := v.saved.Load().([]raftfsm.Member); leaderless {
		for _, server := range v.configured() {
			if i := slices.IndexFunc(saved, func(m raftfsm.Member) bool { return m.ID == server.ID }); i >= 0 {
				members = append(slices.DeleteFunc(members, func(m raftfsm.Member) bool { return m.ID == server.ID }), saved[i])
			}
		}
	}
	nodes := []ring.Node{{ID: self, ClientAddr: s.Advertise, TLSPort: s.AnnouncedTLSPort(), PeerAddr: s.PeerAdvertise}}
	for _, m := range members {
		if m.ID != self { // the registry may not know it yet, or by an old address
			nodes = append(nodes, ring.Node{ID: m.ID, ClientAddr: m.ClientAddr, TLSPort: m.TLSPort, PeerAddr: m.PeerAddr, Silent: v.Raft.Silent(m.ID)})
		}
	}
	for i := range nodes {
		nodes[i].NoClientPort = strings.HasSuffix(nodes[i].ClientAddr, ":0")
	}
	slices.SortFunc(nodes, byID)
	return nodes
}

func byID(a, b ring.Node) int { return cmp.Compare(a.ID, b.ID) }

// configured returns the registry's Raft configuration, less the removed nodes.
func (v *View) configured() []raftfsm.Server {
	removed := v.Raft.Removed()
	return slices.DeleteFunc(v.Raft.Servers(shards.Registry), func(s raftfsm.Server) bool { return slices.Contains(removed, s.ID) })
}

// ForCluster is the topology for CLUSTER commands. While the registry has no leader, it also has
// the configured nodes whose client ports are unknown, which other topologies omit.
func (v *View) ForCluster(tls bool) ring.Topology {
	t := v.forClusterClients(afterElections(v.Current, ring.MaxGroups), tls)
	if t.Group(shards.Registry).LeaderID != "" {
		return t
	}
	nodes := slices.Clone(t.Nodes)
	for _, s := range v.configured() {
		if _, named := t.Node(s.ID); !named {
			host, _, _ := net.SplitHostPort(s.PeerAddr)
			nodes = append(nodes, ring.Node{ID: s.ID, ClientAddr: net.JoinHostPort(host, "0"), PeerAddr: s.PeerAddr, Silent: ring.DownAfter + time.Since(v.Started)})
		}
	}
	slices.SortFunc(nodes, byID)
	t.Nodes = nodes
	return t
}

// afterElections returns view's topology after a short wait for the leaders of the data groups
// up to highest. Clients would take a brief election for an outage.
func afterElections(view func() ring.Topology, highest int) ring.Topology {
	for began := time.Now(); ; time.Sleep(cacheAge) {
		t := view()
		awaited := func(g ring.GroupInfo) bool { return g.ID <= highest && leaderIsDue(t, g) }
		if !slices.ContainsFunc(t.Groups[shards.First:], awaited) || time.Since(began) > electionWait {
			return t
		}
	}
}

// leaderIsDue reports whether t cannot name a group's leader, but soon should. Besides an election, that
// is so after a bootstrap or restart: a data group can serve keys before the registry has its voters' addresses.
func leaderIsDue(t ring.Topology, g ring.GroupInfo) bool {
	lacksAddress := func(id string) bool {
		_, listed := t.Node(id)
		return !listed && !slices.Contains(t.Leaving, id)
	}
	if g.LeaderID != "" {
		return lacksAddress(g.LeaderID)
	}
	return t.HearsMajority(g.ID) || slices.ContainsFunc(g.Voters, lacksAddress)
}

// LoadMembers reads the saved addresses. An unreadable file counts as empty and is replaced later.
func (v *View) LoadMembers() {
	if !v.Settings.Durable() {
		return
	}
	var members []raftfsm.Member
	if content, err := os.ReadFile(filepath.Join(v.Settings.Dir, membersFile)); err == nil && json.Unmarshal(content, &members) == nil {
		v.saved.Store(members)
	}
}

// SaveMembers saves changed addresses, unless the registry may be older than the file, until ctx ends.
func (v *View) SaveMembers(ctx context.Context) {
	if !v.Settings.Durable() {
		return
	}
	path := filepath.Join(v.Settings.Dir, membersFile)
	wait.EveryTick(ctx, saveInterval, func() {
		saved, _ := v.saved.Load().([]raftfsm.Member)
		if members := v.Raft.Members(); len(members) > 0 && v.Raft.HasLeader(shards.Registry) && !slices.Equal(saved, members) {
			v.saved.Store(members)
			if err := textfile.WriteJSON(path, members); err != nil {
				v.Log.Warn("cannot cache cluster state for the next start", "file", path, "error", err)
			}
		}
	})
}
