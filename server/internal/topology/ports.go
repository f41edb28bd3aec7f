package topology

import (
	"cmp"
	"net"
	"slices"
	"strconv"

	"coordd/ring"
	"coordd/server/internal/peerstatus"
	"coordd/server/internal/shards"
)

// OwnPorts returns the cluster ports that this node advertises.
func (v *View) OwnPorts() (p peerstatus.Ports) {
	p.Main, p.TLS = v.Settings.AdvertisedClusterPorts()
	return p
}

// OwnSentinelPorts returns the Sentinel ports that this node advertises.
func (v *View) OwnSentinelPorts() (p peerstatus.Ports) {
	p.Main, p.TLS = v.Settings.AdvertisedSentinelPorts()
	return p
}

// HasClusterPort reports whether this node advertises a cluster port.
func (v *View) HasClusterPort() bool { return v.OwnPorts() != peerstatus.Ports{} }

func (v *View) portsOf(id string) peerstatus.Ports {
	if id == v.Raft.ID() {
		return v.OwnPorts()
	}
	return v.PeerPorts(id)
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
		if !node.Down() && !node.NoClientPort && v.portsOf(node.ID) == (peerstatus.Ports{}) {
			addrs = append(addrs, node.ClientAddr)
		}
	}
	slices.Sort(addrs)
	return addrs
}
