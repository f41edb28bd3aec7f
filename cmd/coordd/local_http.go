package main

import (
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
)

// assignHTTPPorts gives each node the next free port from --http-port on. Until release, a
// UDP socket of the same number keeps another coordd local from choosing it too.
func (o localOptions) assignHTTPPorts(nodes []localNode) (release func(), err error) {
	var claims []net.PacketConn
	release = func() {
		for _, claim := range claims {
			_ = claim.Close() // nothing was written
		}
	}
	for port := o.httpPort; port > 0 && len(claims) < len(nodes); port++ {
		if port > math.MaxUint16 {
			release()
			return nil, fmt.Errorf("there are not %d free HTTP ports from %d on; choose another --http-port", len(nodes), o.httpPort)
		}
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
		used := func(n localNode) bool { return addr == n.clientAddr || addr == n.peerAddr || port == n.clusterPort }
		if slices.ContainsFunc(nodes, used) {
			continue
		}
		claim, err := net.ListenPacket("udp", addr)
		if err != nil {
			continue
		}
		if checkFree(addr) != nil { // only after the claim, since it briefly binds the port
			_ = claim.Close()
			continue
		}
		nodes[len(claims)].httpAddr = addr
		claims = append(claims, claim)
	}
	return release, nil
}

func (o localOptions) httpArgs(node localNode) []string {
	if o.tls && node.httpAddr != "" {
		return []string{"--http-addr", node.httpAddr, "--http-tls", "yes"}
	}
	return []string{"--http-addr", node.httpAddr}
}

// dashboardURLs returns the URL of each node that serves HTTP.
func dashboardURLs(nodes []localNode, tls bool) (urls []string) {
	scheme := "http://"
	if tls {
		scheme = "https://"
	}
	for _, n := range nodes {
		if n.httpAddr != "" {
			urls = append(urls, scheme+n.httpAddr+"/")
		}
	}
	return urls
}
