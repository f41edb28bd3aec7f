package main

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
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

// spreadTimeout is how long a ready cluster may take to spread its leaders.
const spreadTimeout = 10 * time.Second

// awaitMasters is awaitReady that also waits while one node leads several groups and another
// none. A Cluster client that connected before then would not know all masters.
func (w clusterWatch) awaitMasters(ctx context.Context) ([]string, error) {
	roles, err := w.awaitReady(ctx)
	ctx, cancel := context.WithTimeout(ctx, spreadTimeout)
	defer cancel()
	leadsSeveral := func(role string) bool { return strings.Contains(role, ",") }
	for ctx.Err() == nil && slices.Contains(roles, "follower") && slices.ContainsFunc(roles, leadsSeveral) {
		time.Sleep(probePause)
		if now, err := w.roles(ctx); err == nil {
			roles = now
		}
	}
	return roles, err
}
