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

// forClusterClients returns the masters and ports that Cluster clients are told. They add up what each master has,
// and an ordinary port answers for all slots. So unless every master has a cluster port, they get a single master.
func (v *View) forClusterClients(t ring.Topology, tls bool) ring.Topology {
	seen := t.For(false)
	answersForAll := func(group int) bool {
		master, _ := seen.Leader(group)
		if tls && master.TLSPort != 0 {
			return v.portsOf(master.ID).TLS == 0
		}
		return v.portsOf(master.ID).Main == 0
	}
	groups := v.GroupsWithSlots()
	if v.Settings.Redirect == "yes" || len(groups) == 1 || !t.CutOff(shards.Registry) && !slices.ContainsFunc(groups, answersForAll) {
		return v.WithClusterPorts(t)
	}
	t.SoleMaster = v.MasterGroup()
	return t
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
