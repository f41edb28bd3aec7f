package rig

import (
	"crypto/tls"
	"fmt"
	"testing"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// TLSNodes is a cluster whose clients may speak TLS.
type TLSNodes struct {
	*cluster.Cluster
	CA     *cluster.CA
	Own    cluster.Certificate // of every node, and of clients that have one
	Secure []string            // addresses, by node
}

// NextHour returns an expiry time for a certificate that outlasts a test.
func NextHour() time.Time { return time.Now().Add(time.Hour) }

// NewTLS lays out some nodes that speak TLS and starts nothing.
func NewTLS(t *testing.T, nodes int, args ...string) *TLSNodes {
	t.Helper()
	ca := cluster.NewCA(t)
	c := &TLSNodes{CA: ca, Own: ca.Issue(t, NextHour())}
	args = append([]string{"--tls-cert-file", c.Own.File, "--tls-key-file", c.Own.KeyFile, "--tls-ca-cert-file", ca.File}, args...)
	c.Cluster = cluster.New(t, cluster.Options{Binary: Binary(t), Nodes: nodes, Args: args})
	for _, n := range c.Nodes {
		port := cluster.FreePorts(t, 1)
		n.Args = append(n.Args, "--tls-port", fmt.Sprint(port))
		c.Secure = append(c.Secure, fmt.Sprintf("127.0.0.1:%d", port))
	}
	return c
}

// StartTLS starts the nodes of NewTLS.
func StartTLS(t *testing.T, nodes int, args ...string) *TLSNodes {
	t.Helper()
	c := NewTLS(t, nodes, args...)
	c.StartAll(t)
	if nodes > 1 {
		WaitKnown(t, c.Cluster, 1)
	}
	return c
}

// Dial connects to a node with TLS.
func (c *TLSNodes) Dial(t *testing.T, node int, config *tls.Config) *cluster.Client {
	t.Helper()
	client, err := cluster.DialTLS(c.Secure[node], config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

// RequireReply sends a command, and ends the test unless the reply is want.
func RequireReply(t *testing.T, c *cluster.Client, want string, args ...string) {
	t.Helper()
	reply, err := c.Do(args...)
	if err != nil || reply.Str != want {
		t.Fatalf("%q: %q, %v, want %q", args, reply.Str, err, want)
	}
}
