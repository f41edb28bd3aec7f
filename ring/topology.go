package ring

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"
)

// Topology is the cluster as one node sees it at one moment: a plain value,
// from which the pages that clients ask for are rendered. Whoever holds one
// must not change its slices, which copies share.
type Topology struct {
	Epoch  uint64 // grows with each change; a client that saw a larger one knows better
	Self   string // the id of the node whose view this is
	Nodes  []Node // in the order of their ids
	Groups []GroupInfo
	Ring   Ring

	// AnyHost says that Self listens on all interfaces and has no advertised host; see ReachedAt.
	AnyHost bool
	// LastMaster is the ID of the last leader of group 1 that Self knew, or "".
	LastMaster string
	// Leaving has the IDs of other nodes that are leaving the cluster. They need not be in Nodes, but may
	// still lead a group; see Substitutes.
	Leaving []string
	// SoleMaster, unless 0, is the group whose leader Cluster clients use for all slots; see WithSoleMaster.
	SoleMaster int
}

// WithSoleMaster gives every data group the leader of SoleMaster, if that is set, or else the same stand-in.
func (t Topology) WithSoleMaster() Topology {
	if t.SoleMaster == 0 {
		return t
	}
	master := t.Group(t.SoleMaster)
	t.Groups = slices.Clone(t.Groups)
	for i, g := range t.Groups {
		switch {
		case g.ID == 0:
		case master.LeaderID != "":
			t.Groups[i].LeaderID = master.LeaderID
		default:
			t.Groups[i] = GroupInfo{ID: g.ID, Voters: master.Voters}
		}
	}
	return t
}

// Node is one member of the cluster.
type Node struct {
	ID         string
	ClientAddr string // HOST:PORT, as clients should dial it
	TLSPort    int    // of the same host, for clients that speak TLS; 0: none
	PeerAddr   string // HOST:PORT, as other nodes should dial it
	// Silent is how long ago the node last answered the one whose view this is;
	// 0 for that one itself, and where nothing is known.
	Silent time.Duration
	// NoClientPort says that the node has only in-process clients.
	NoClientPort bool
	// SentinelPort and SentinelTLSPort are on the host of ClientAddr, and answer only as a Sentinel; 0: none.
	SentinelPort, SentinelTLSPort int
}

// DownAfter is the silence after which a node counts as down. Nodes ask one
// another every second; a node that is only slow must not be called down.
const DownAfter = 5 * time.Second

// Down tells whether the node has been silent for too long.
func (n Node) Down() bool { return n.Silent > DownAfter }

// Client parts ClientAddr; of what is no address it makes "" and 0.
func (n Node) Client() (host string, port int) { return partAddr(n.ClientAddr) }

// PeerPort is the port of PeerAddr, or 0.
func (n Node) PeerPort() int {
	_, port := partAddr(n.PeerAddr)
	return port
}

func partAddr(addr string) (host string, port int) {
	host, digits, err := net.SplitHostPort(addr)
	if err != nil {
		return "", 0
	}
	if port, err = strconv.Atoi(digits); err != nil {
		return "", 0
	}
	return host, port
}

// GroupInfo is one Raft group. Group 0 holds the cluster's own records and no
// slots; groups 1 and up own the slots that Ring gives them.
type GroupInfo struct {
	ID       int
	LeaderID string   // empty while no leader is known
	Voters   []string // node ids
}

// For is the topology as a client should see it: to one that speaks TLS, the
// address of a node is where it does, if it does at all, and its SentinelPort is the one for TLS. See also Substitutes.
func (t Topology) For(tls bool) Topology {
	t = t.withSubstitutes()
	if !tls {
		return t
	}
	t.Nodes = slices.Clone(t.Nodes)
	for i, n := range t.Nodes {
		t.Nodes[i].SentinelPort = n.SentinelTLSPort
		if host, _ := n.Client(); n.TLSPort != 0 {
			t.Nodes[i].ClientAddr = net.JoinHostPort(host, strconv.Itoa(n.TLSPort))
		}
	}
	return t
}

// ReachedAt is the topology for a client that connected to the local address addr. With
// AnyHost, the host of addr becomes that of Self.
func (t Topology) ReachedAt(addr string) Topology {
	host, _ := partAddr(addr)
	if _, err := netip.ParseAddr(host); !t.AnyHost || err != nil { // a Unix socket has no IP address
		return t
	}
	t.Nodes = slices.Clone(t.Nodes)
	for i, n := range t.Nodes {
		if _, port := n.Client(); n.ID == t.Self {
			t.Nodes[i].ClientAddr = net.JoinHostPort(host, strconv.Itoa(port))
		}
	}
	return t
}

// Node finds a node by its id.
func (t Topology) Node(id string) (Node, bool) {
	for _, n := range t.Nodes {
		if n.ID == id {
			return n, true
		}
	}
	return Node{}, false
}

// Group finds a group by its id; of one that is not there it returns the zero
// GroupInfo.
func (t Topology) Group(id int) GroupInfo {
	for _, g := range t.Groups {
		if g.ID == id {
			return g
		}
	}
	return GroupInfo{}
}

// Leader is the node that clients should be sent to for a group. While no leader is known,
// known is false and n is the node that is most likely to reach one. That is Self only if
// there is no other.
func (t Topology) Leader(group int) (n Node, known bool) {
	if n, known = t.Node(t.Group(group).LeaderID); known {
		return n, true
	}
	return t.standIn(group), false
}

// IsVoter tells whether a node has a vote in the group.
func (g GroupInfo) IsVoter(id string) bool { return slices.Contains(g.Voters, id) }
