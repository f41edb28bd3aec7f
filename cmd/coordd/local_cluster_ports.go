package main

import (
	"fmt"
	"net"
	"strconv"
)

// clusterPortOffset is the preferred distance from a local node's client port to its cluster port.
const clusterPortOffset = 20000

// assignClusterPorts gives each node a cluster port if there are several groups. Clients
// discover it, so any free port will do if the preferred one is taken or out of range.
func (o localOptions) assignClusterPorts(nodes []localNode) error {
	if o.groups == 1 {
		return nil
	}
	for i := range nodes {
		ln, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(o.port+i+clusterPortOffset))
		if err != nil {
			ln, err = net.Listen("tcp", "127.0.0.1:0")
		}
		if err != nil {
			return fmt.Errorf("the cluster port of %s: %w", nodes[i].name, err)
		}
		defer ln.Close() // held until all are chosen, so that they differ
		nodes[i].clusterPort = ln.Addr().(*net.TCPAddr).Port
	}
	return nil
}
