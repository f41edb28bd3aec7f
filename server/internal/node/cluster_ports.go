package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"coordd/raftfsm"
	"coordd/ring"
)

// Nodes tell each other their cluster ports directly. In the registry, the ports of a node
// that went back to an older binary would stay advertised.
const (
	portExchangeInterval = time.Second
	portExchangeTimeout  = 500 * time.Millisecond // also delays the start if a peer hangs
)

// clusterPorts are the ports that a node advertises to Cluster clients; 0 means none.
type clusterPorts struct {
	Main int `json:"port,omitempty"`
	TLS  int `json:"tls,omitempty"`
}

// portDirectory holds the cluster ports of the other nodes.
type portDirectory struct {
	byNode sync.Map  // node ID to clusterPorts
	hint   sync.Once // see hintClusterPort
}

func (d *portDirectory) get(id string) clusterPorts {
	value, _ := d.byNode.Load(id)
	ports, _ := value.(clusterPorts)
	return ports
}

func (d *portDirectory) set(id string, encoded []byte) error {
	var ports clusterPorts
	if err := json.Unmarshal(encoded, &ports); err != nil {
		return err
	}
	d.byNode.Store(id, ports)
	return nil
}

func (n *Node) ownClusterPorts() (p clusterPorts) {
	p.Main, p.TLS = n.settings.AdvertisedClusterPorts()
	return p
}

// exchangeClusterPorts swaps ports with each peer, unless neither side is known to have any.
func (n *Node) exchangeClusterPorts() {
	ctx, cancel := context.WithTimeout(n.running, portExchangeTimeout)
	defer cancel()
	own := n.ownClusterPorts()
	request, _ := json.Marshal(own) // numbers always marshal
	skip := func(id string) bool { return cmp.Or(own, n.ports.get(id)) == clusterPorts{} }
	for _, r := range n.raft.QueryPeers(ctx, clusterPortsQuery, request, skip) {
		if r.Err == nil {
			r.Err = n.ports.set(r.Node.ID, r.Reply)
		}
		if errors.Is(r.Err, raftfsm.ErrUnknownQuery) {
			n.ports.byNode.Delete(r.Node.ID)
		}
	}
}

func (n *Node) serveClusterPorts(from string, request []byte) ([]byte, error) {
	if err := n.ports.set(from, request); err != nil {
		return nil, err
	}
	return json.Marshal(n.ownClusterPorts())
}

// withClusterPorts replaces the ports of the nodes that have cluster ports. A node that is cut
// off leaves them: its stand-in for the leaders answers for all slots only on the ordinary port.
func (n *Node) withClusterPorts(t ring.Topology) ring.Topology {
	if t.CutOff(raftfsm.MetaGroup) {
		return t
	}
	t.Nodes = slices.Clone(t.Nodes)
	for i, node := range t.Nodes {
		ports := n.clusterPortsOf(node.ID)
		if host, _ := node.Client(); ports.Main != 0 {
			t.Nodes[i].ClientAddr = net.JoinHostPort(host, strconv.Itoa(ports.Main))
		}
		t.Nodes[i].TLSPort = cmp.Or(ports.TLS, node.TLSPort)
	}
	return t
}

// hintClusterPort warns once if a Cluster client is about to see each key at every master.
func (n *Node) hintClusterPort(tls bool) {
	setting, port := "cluster-port", n.settings.ClusterPort
	if tls && n.settings.PlainPort() > 0 {
		setting, port = "cluster-tls-port", n.settings.ClusterTLSPort
	}
	if port > 0 || n.shards.Map().Ring.Groups() == 1 || n.settings.Redirect == "yes" {
		return
	}
	n.ports.hint.Do(func() {
		n.log.Warn("Cluster clients will count each key once per master in SCAN, KEYS and DBSIZE: set " + setting + " on every node")
	})
}

// withoutClusterPort returns the client addresses of the live nodes that lack a cluster port,
// unless Cluster clients need none or are not served at all.
func (n *Node) withoutClusterPort() (addrs []string) {
	if n.settings.Redirect == "yes" || n.settings.Standalone() && n.ownClusterPorts() == (clusterPorts{}) {
		return nil
	}
	for _, node := range n.currentTopology().Nodes {
		if !node.Down() && n.clusterPortsOf(node.ID) == (clusterPorts{}) {
			addrs = append(addrs, node.ClientAddr)
		}
	}
	slices.Sort(addrs)
	return addrs
}

func (n *Node) clusterPortsOf(id string) clusterPorts {
	if id == n.raft.ID() {
		return n.ownClusterPorts()
	}
	return n.ports.get(id)
}
