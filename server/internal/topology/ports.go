package topology

import (
	"cmp"
	"encoding/json"
	"errors"
	"net"
	"slices"
	"strconv"
	"time"

	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/internal/shards"
)

// PortsQuery is the peer query by which two nodes swap their cluster ports.
const PortsQuery = "cluster-ports"

const (
	// ExchangeInterval is how often to call ExchangePorts.
	ExchangeInterval = time.Second
	exchangeTimeout  = 500 * time.Millisecond // also delays the start if a peer hangs
)

// clusterPorts are the ports that a node advertises to Cluster clients; 0 means none.
type clusterPorts struct {
	Main int `json:"port,omitempty"`
	TLS  int `json:"tls,omitempty"`
}

func (v *View) ownPorts() (p clusterPorts) {
	p.Main, p.TLS = v.Settings.AdvertisedClusterPorts()
	return p
}

// HasClusterPort reports whether this node advertises a cluster port.
func (v *View) HasClusterPort() bool { return v.ownPorts() != clusterPorts{} }

func (v *View) portsOf(id string) clusterPorts {
	if id == v.Raft.ID() {
		return v.ownPorts()
	}
	value, _ := v.ports.Load(id)
	ports, _ := value.(clusterPorts)
	return ports
}

// ExchangePorts swaps ports with each peer, unless neither side is known to have any.
func (v *View) ExchangePorts() {
	request, _ := json.Marshal(v.ownPorts()) // numbers always marshal
	skip := func(id string) bool { return !v.HasClusterPort() && v.portsOf(id) == clusterPorts{} }
	for _, r := range v.Raft.Query(v.Running, exchangeTimeout, PortsQuery, request, skip) {
		if r.Err == nil {
			_, _ = v.ServePorts(r.Node.ID, r.Reply) // a bad reply leaves the known ports
		} else if errors.Is(r.Err, raftfsm.ErrUnknownQuery) {
			v.ports.Delete(r.Node.ID)
		}
	}
}

// ServePorts answers PortsQuery.
func (v *View) ServePorts(from string, request []byte) ([]byte, error) {
	var ports clusterPorts
	if err := json.Unmarshal(request, &ports); err != nil {
		return nil, err
	}
	v.ports.Store(from, ports)
	return json.Marshal(v.ownPorts())
}

// WithClusterPorts replaces the ports of the nodes that have cluster ports. A node that is cut
// off leaves them: its stand-in for the leaders answers for all slots only on the ordinary port.
func (v *View) WithClusterPorts(t ring.Topology) ring.Topology {
	if t.CutOff(shards.Registry) {
		return t
	}
	t.Nodes = slices.Clone(t.Nodes)
	for i, node := range t.Nodes {
		ports := v.portsOf(node.ID)
		if host, _ := node.Client(); ports.Main != 0 {
			t.Nodes[i].ClientAddr = net.JoinHostPort(host, strconv.Itoa(ports.Main))
		}
		t.Nodes[i].TLSPort = cmp.Or(ports.TLS, node.TLSPort)
	}
	return t
}

// HintClusterPort warns once if a Cluster client is about to see each key at every master.
func (v *View) HintClusterPort(tls bool) {
	setting, port := "cluster-port", v.Settings.ClusterPort
	if tls && v.Settings.PlainPort() > 0 {
		setting, port = "cluster-tls-port", v.Settings.ClusterTLSPort
	}
	if port > 0 || v.Raft.Map().Ring.Groups() == 1 || v.Settings.Redirect == "yes" {
		return
	}
	v.portHint.Do(func() {
		v.Log.Warn("Cluster clients will count each key once per master in SCAN, KEYS and DBSIZE: set " + setting + " on every node")
	})
}

// WithoutClusterPort returns the client addresses of the live nodes that lack a cluster port,
// unless Cluster clients need none or are not served at all.
func (v *View) WithoutClusterPort() (addrs []string) {
	if v.Settings.Redirect == "yes" || v.Settings.Standalone() && !v.HasClusterPort() {
		return nil
	}
	for _, node := range v.Current().Nodes {
		if !node.Down() && v.portsOf(node.ID) == (clusterPorts{}) {
			addrs = append(addrs, node.ClientAddr)
		}
	}
	slices.Sort(addrs)
	return addrs
}
