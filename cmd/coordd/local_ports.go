package main

import (
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
)

func loopbackAddr(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

func (n localNode) uses(port int) bool {
	addr := loopbackAddr(port)
	return addr == n.clientAddr || addr == n.peerAddr || port == n.clusterPort
}

// claimPorts returns a free port for each node from first on, or none if first is 0. Until release, a
// UDP socket of the same number keeps it from being chosen again, also by another coordd local.
func claimPorts(nodes []localNode, first int, kind, flag string) (ports []int, release func(), err error) {
	var claims []net.PacketConn
	release = func() {
		for _, claim := range claims {
			_ = claim.Close() // nothing was written
		}
	}
	for port := first; port > 0 && len(ports) < len(nodes); port++ {
		if port > math.MaxUint16 {
			release()
			return nil, nil, fmt.Errorf("there are not %d free %s ports from %d on; choose another %s", len(nodes), kind, first, flag)
		}
		if slices.ContainsFunc(nodes, func(n localNode) bool { return n.uses(port) }) {
			continue
		}
		claim, err := net.ListenPacket("udp", loopbackAddr(port))
		if err != nil {
			continue
		}
		if checkFree(loopbackAddr(port)) != nil { // only after the claim, since it briefly binds the port
			_ = claim.Close()
			continue
		}
		ports, claims = append(ports, port), append(claims, claim)
	}
	return ports, release, nil
}

// assignSentinelPorts gives each node the next free port from --sentinel-port on.
func (o localOptions) assignSentinelPorts(nodes []localNode) (release func(), err error) {
	ports, release, err := claimPorts(nodes, o.sentinelPort, "Sentinel", "--sentinel-port")
	for i, port := range ports {
		nodes[i].sentinelPort = port
	}
	return release, err
}
