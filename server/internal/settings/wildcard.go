package settings

import (
	"cmp"
	"net"
)

// loopbackHost stands in for the wildcard host of a single node. Unlike the machine's IP
// address or name, it is the same at every start.
const loopbackHost = "127.0.0.1"

// single reports whether no setting prepares the node for peers on other machines.
func (v Values) single() bool {
	peerHost, _, _ := net.SplitHostPort(v["peer-addr"].Text)
	return v["join"].Text == "" && v["peer-advertise"].Text == "" && cmp.Or(v["bootstrap-expect"].Text, "1") == "1" &&
		(v["peer-addr"].Text == "" || IsLoopback(peerHost))
}

// DefaultPeerHost returns the host of the peer port if peer-addr is not set. A single node
// that serves clients on all interfaces keeps its peer port on loopback.
func (v Values) DefaultPeerHost(clientHost string) string {
	if isWildcard(clientHost) && v.single() {
		return loopbackHost
	}
	return clientHost
}
