package remote

import (
	"context"
	"net"
	"strings"

	"coordd/commands"
	"coordd/resp"
)

// ClusterDialer returns a function that connects to any node of c's cluster, a different one
// first at each call. It knows only c's node if the user may not list the others.
func (c *Conn) ClusterDialer() func(context.Context) (*Conn, error) {
	endpoints := append([]endpoint{c.endpoint}, c.otherNodes()...)
	return func(ctx context.Context) (*Conn, error) {
		endpoints = append(endpoints[1:], endpoints[0])
		return dialFirst(ctx, endpoints)
	}
}

// ClusterNodes sends CLUSTER NODES.
func (c *Conn) ClusterNodes() (resp.Reply, error) { return c.callAsTool("CLUSTER", "NODES") }

// AllowStaleReads makes the node answer reads from its own copy if no leader confirms them at once.
func (c *Conn) AllowStaleReads() error {
	_, err := c.callAsTool("READONLY")
	c.readOnly = err == nil
	return err
}

// callAsTool sends a command of Redis Cluster. A node with cluster-enabled no answers it only
// after the connection has identified itself.
func (c *Conn) callAsTool(args ...string) (resp.Reply, error) {
	reply, err := c.Call(args...)
	if reply.Str != commands.ClusterDisabled {
		return reply, err
	}
	if reply, err = c.Call("HELLO", "2", "SETNAME", commands.ToolClientName); err != nil { // no ACL rule denies HELLO
		return reply, err
	}
	return c.Call(args...)
}

// otherNodes returns the rest of c's cluster, or nothing if CLUSTER NODES fails.
func (c *Conn) otherNodes() (endpoints []endpoint) {
	if reply, err := c.ClusterNodes(); err == nil {
		for line := range strings.Lines(reply.Str) {
			if fields := strings.Fields(line); len(fields) > 2 && !strings.Contains(fields[2], "myself") {
				e := c.endpoint
				addr, _, _ := strings.Cut(fields[1], "@")
				e.addr = dialable(addr)
				endpoints = append(endpoints, e)
			}
		}
	}
	return endpoints
}

// dialable restores the IPv6 brackets that Cluster replies omit.
func dialable(addr string) string {
	if colon := strings.LastIndexByte(addr, ':'); colon > 0 {
		return net.JoinHostPort(strings.Trim(addr[:colon], "[]"), addr[colon+1:])
	}
	return addr
}
