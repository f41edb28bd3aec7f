// Package servertest runs real coordd nodes inside a test process, on free loopback
// ports and in temporary directories. They are closed when the test ends. The package is
// meant for users' tests.
//
// Everything here fails the test on error, so call it from the test's goroutine.
package servertest

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"coordd/internal/testhook"
	"coordd/server"
	"coordd/server/internal/testmode"
)

// timeout bounds every wait. It is generous because test machines are often overloaded.
const timeout = time.Minute

const pollInterval = 5 * time.Millisecond

// An Option changes each node's configuration before its first start. The directory,
// listen addresses and cluster membership are set afterwards. Settings is never nil.
type Option func(*server.Config)

// WithSetting sets any setting of "coordd help serve".
func WithSetting(name, value string) Option {
	return func(cfg *server.Config) { cfg.Settings[name] = value }
}

// Node is a node that keeps its addresses across restarts, and its data unless it is ephemeral.
type Node struct {
	t       testing.TB
	cfg     server.Config
	current atomic.Pointer[server.Server]
	network *network
	peers   func() []string                // the cluster's peer addresses
	clock   atomic.Pointer[testmode.Clock] // of current
}

// Start starts a single node and waits until it is ready.
func Start(t testing.TB, opts ...Option) *Node {
	t.Helper()
	return StartCluster(t, 1, opts...).Nodes[0]
}

// Server returns the server of the latest start.
func (n *Node) Server() *server.Server { return n.current.Load() }

// Addr returns the client address.
func (n *Node) Addr() string { return n.Server().Addr() }

// Dir returns the data directory, or "" for an ephemeral node.
func (n *Node) Dir() string { return n.cfg.Dir }

// Dial is [server.Server.Dial] that keeps working after a restart.
func (n *Node) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	return n.Server().Dial(ctx, network, addr)
}

// Stop shuts the node down gracefully, if it is running.
func (n *Node) Stop() {
	n.t.Helper()
	if srv := n.Server(); srv != nil {
		check(n.t, srv.Close())
	}
}

// Kill stops the node without handing over leadership, as a crash would.
func (n *Node) Kill() {
	n.t.Helper()
	check(n.t, n.Server().Kill())
}

// Restart starts the node again, stopping it first if it is running.
func (n *Node) Restart() {
	n.t.Helper()
	n.Stop()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	for _, ln := range []*net.Listener{&n.cfg.Listener, &n.cfg.PeerListener, &n.cfg.ClusterListener, &n.cfg.SentinelListener} {
		if *ln != nil {
			*ln = listen(n.t, (*ln).Addr().String())
		}
	}
	if peers := n.peers(); isEphemeral(&n.cfg) && len(peers) > 1 {
		n.cfg.BootstrapExpect, n.cfg.Join, n.cfg.Settings["self-repair"] = 0, peers, "yes"
	}
	check(n.t, n.start(ctx))
}

func (n *Node) start(ctx context.Context) error {
	h := &testmode.Harness{}
	ctx = testhook.With(ctx, testhook.Hooks{Dial: n.network.dialer(n.cfg.PeerListener)})
	srv, err := server.Start(testmode.WithHarness(ctx, h), n.cfg)
	if err == nil {
		n.clock.Store(h.Clock)
		n.current.Store(srv)
	}
	return err
}

// Cluster is the nodes of one cluster.
type Cluster struct {
	Nodes []*Node // including stopped ones
	t     testing.TB
	opts  []Option
	dir   func() string
	log   *slog.Logger

	network *network
}

// StartCluster starts size nodes and waits until all are ready. Their warnings go to the test log.
// With several groups each node gets a cluster port, unless cluster-port is set to 0.
func StartCluster(t testing.TB, size int, opts ...Option) *Cluster {
	t.Helper()
	if size < 1 {
		t.Fatalf("servertest: a cluster needs at least one node, got %d", size)
	}
	c := &Cluster{t: t, opts: opts, dir: sync.OnceValue(t.TempDir), log: testLogger(t), network: newNetwork()}
	for range size {
		c.Nodes = append(c.Nodes, c.newNode(nil))
	}
	var peers []string
	if size > 1 {
		peers = c.peerAddrs()
	}
	t.Cleanup(c.kill)
	ctx, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, n := range c.Nodes {
		n.cfg.BootstrapExpect, n.cfg.Join = size, peers
		wg.Go(func() {
			err := n.start(ctx)
			if err == nil {
				err = n.Server().WaitReady(ctx)
			}
			if err != nil {
				fail(err)
			}
		})
	}
	wg.Wait()
	check(t, context.Cause(ctx))
	return c
}

func (c *Cluster) newNode(extra []Option) *Node {
	t, i := c.t, len(c.Nodes)
	t.Helper()
	cfg := server.Config{Settings: map[string]string{}, Logger: c.log.With("node", i)}
	for _, opt := range slices.Concat(c.opts, extra) {
		opt(&cfg)
	}
	cfg.Addr, cfg.PeerAddr = "", ""
	if !isEphemeral(&cfg) {
		cfg.Dir = filepath.Join(c.dir(), strconv.Itoa(i))
	}
	switch {
	case !inBubble():
		openPorts(t, &cfg)
	case i == 0 && isEphemeral(&cfg):
		cfg.NoClientPort = true
	default:
		t.Fatal(bubbleLimit)
	}
	return &Node{t: t, cfg: cfg, network: c.network, peers: c.peerAddrs}
}

func openPorts(t testing.TB, cfg *server.Config) {
	t.Helper()
	cfg.PeerListener = listen(t, "127.0.0.1:0")
	if cfg.NoClientPort {
		return
	}
	cfg.Listener = listen(t, "127.0.0.1:0")
	sharded := cfg.Groups > 1 || cmp.Or(cfg.Settings["groups"], "1") != "1"
	if sharded && cfg.ClusterListener == nil && cfg.Settings["cluster-port"] == "" {
		cfg.ClusterListener = listen(t, "127.0.0.1:0")
	}
}

func (c *Cluster) peerAddrs() (addrs []string) {
	for _, n := range c.Nodes {
		if ln := n.cfg.PeerListener; ln != nil {
			addrs = append(addrs, ln.Addr().String())
		}
	}
	return addrs
}

// AddNode joins a new node with the cluster's options followed by opts, and waits until it
// is ready. Replicas move to it in the background.
func (c *Cluster) AddNode(opts ...Option) *Node {
	c.t.Helper()
	n := c.newNode(opts)
	n.cfg.BootstrapExpect, n.cfg.Join = 0, c.peerAddrs()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	check(c.t, n.start(ctx))
	c.Nodes = append(c.Nodes, n)
	check(c.t, n.Server().WaitReady(ctx))
	return n
}

// kill ends all nodes. Handing over leadership would only slow the test down.
func (c *Cluster) kill() {
	for _, n := range c.Nodes {
		if srv := n.Server(); srv != nil {
			if err := srv.Kill(); err != nil {
				c.t.Errorf("servertest: %v", err)
			}
		}
	}
}

// Addrs returns the client addresses of all nodes.
func (c *Cluster) Addrs() []string {
	addrs := make([]string, len(c.Nodes))
	for i, n := range c.Nodes {
		addrs[i] = n.Addr()
	}
	return addrs
}

// Leader waits for a Raft leader of the first data group and returns it. It ignores one
// that a partition has cut off from the majority.
func (c *Cluster) Leader() *Node {
	c.t.Helper()
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline); time.Sleep(pollInterval) {
		for _, n := range c.Nodes {
			if n.Server().IsLeader() && n.reachesMajority() {
				return n
			}
		}
	}
	c.t.Fatalf("servertest: no leader after %v; is a majority of the nodes running?", timeout)
	return nil
}

// KillLeader kills the leader and returns it, without waiting for the next election.
func (c *Cluster) KillLeader() *Node {
	c.t.Helper()
	n := c.Leader()
	n.Kill()
	return n
}

// listen retries while addr is in use: the system may have lent the port of a stopped
// node to another socket.
func listen(t testing.TB, addr string) net.Listener {
	t.Helper()
	for deadline := time.Now().Add(timeout); ; time.Sleep(pollInterval) {
		ln, err := net.Listen("tcp", addr)
		if !errors.Is(err, syscall.EADDRINUSE) || time.Now().After(deadline) {
			check(t, err)
			return ln
		}
	}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("servertest: %v", err)
	}
}
