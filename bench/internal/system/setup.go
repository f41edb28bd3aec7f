// Package system starts and observes the servers of all benchmarks: coordd, Redis, etcd and uhaha.
// They are processes on loopback, and end with the part that has started them.
package system

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"coordd/bench/internal/delay"
	"coordd/bench/internal/runner"
	"coordd/internal/testing/testrig/cluster"
)

// Kind is the product that a system runs.
type Kind int

// The kinds.
const (
	KindCoordd Kind = iota
	KindRedis
	KindRedisCluster
	KindEtcd
	KindUhaha
)

// Setup describes a system to start.
type Setup struct {
	Name   string
	Kind   Kind
	Binary string // "": that of -coordd or -redis, or etcd on the PATH
	Size   int    // nodes
	Args   []string

	Groups   int // Raft groups, or masters of Redis Cluster that have slots; 0: the default
	Replicas int // nodes that hold each group; 0: all

	ClusterPorts bool // each node of coordd has one

	Link *delay.Link // between the nodes of coordd or etcd; nil: plain loopback
}

// Coordd has default settings, except for args.
func Coordd(nodes int, args ...string) Setup {
	return Setup{Name: "coordd, " + runner.Count(nodes, "node"), Size: nodes, Args: args}
}

// Redis is a master with asynchronous replicas. It has appendfsync always, because coordd
// acknowledges nothing that is not on disk, and no RDB snapshots. args override that.
func Redis(replicas int, args ...string) Setup {
	s := Setup{Name: "Redis", Kind: KindRedis, Size: 1 + replicas, Args: args}
	if replicas > 0 {
		s.Name += ", " + runner.Count(replicas, "replica")
	}
	return s
}

// RedisInMemory is one Redis without an append-only file.
func RedisInMemory() Setup { return Redis(0, "--appendonly", "no") }

// RedisCluster has the settings of Redis. Nodes that no master needs as replicas are masters without slots.
func RedisCluster(nodes, masters, replicasEach int, args ...string) Setup {
	return Setup{Name: "Redis Cluster", Kind: KindRedisCluster, Size: nodes, Groups: masters, Replicas: 1 + replicasEach,
		Args: append([]string{"--cluster-enabled", "yes"}, args...)}
}

// Etcd is three nodes with default settings.
func Etcd() Setup { return Setup{Name: "etcd, 3 nodes", Kind: KindEtcd, Size: 3} }

// Named returns the setup with another name.
func (s Setup) Named(name string) Setup {
	s.Name = name
	return s
}

// Sharded returns a setup of coordd with these settings.
func (s Setup) Sharded(groups, replicas int) Setup {
	s.Groups, s.Replicas = groups, replicas
	return s
}

// Before returns the setup for the binary of -before.
func (s Setup) Before(b *runner.B) Setup {
	s.Name, s.Binary = s.Name+", before", b.Before
	return s
}

// AndBefore returns the setup, followed by that for the binary of -before if there is one.
func (s Setup) AndBefore(b *runner.B) []Setup {
	if b.Before == "" {
		return []Setup{s}
	}
	return []Setup{s, s.Before(b)}
}

// System is a setup that runs.
type System struct {
	Setup
	Nodes   []*Node
	Cluster *cluster.Cluster // of coordd
	b       *runner.B
}

// Start returns when every node serves, and replicas and leaders are in their places.
func (s Setup) Start(b *runner.B) *System {
	sys := &System{Setup: s, b: b}
	switch s.Kind {
	case KindCoordd:
		sys.startCoordd()
	case KindRedis, KindRedisCluster:
		sys.startRedis()
	case KindEtcd:
		sys.startEtcd()
	case KindUhaha:
		sys.startUhaha()
	}
	sys.Await()
	sys.AwaitLeaders()
	return sys
}

func (s *System) startCoordd() {
	options := cluster.Options{Binary: cmp.Or(s.Binary, s.b.Coordd), Nodes: s.Size, Args: slices.Clone(s.Args)}
	if s.Groups > 0 {
		options.Args = append(options.Args, "--groups", strconv.Itoa(s.Groups))
	}
	if s.Replicas > 0 {
		options.Args = append(options.Args, "--replicas", strconv.Itoa(s.Replicas))
	}
	if s.Link != nil {
		options.Via = func(_ int, peer string) string { return s.advertise(peer) }
	}
	s.Cluster = cluster.New(s.b, options)
	for _, n := range s.Cluster.Nodes {
		if s.ClusterPorts {
			n.Args = append(slices.Clone(n.Args), "--cluster-port", strconv.Itoa(cluster.FreePorts(s.b, 1)))
		}
		s.add(n, func() *cluster.Process {
			n.Start(s.b)
			return n.Process()
		})
	}
	s.Await()
	s.Cluster.WaitUpgraded(s.b)
	if s.Replicas > 0 {
		s.Nodes[0].WaitLayout(s.b, cluster.Layout{Nodes: s.Size, Replicas: s.Replicas, Groups: s.Groups})
	}
}

// advertise returns the address at which other nodes reach a peer port.
func (s *System) advertise(peer string) string {
	if s.Link == nil {
		return peer
	}
	proxy, err := s.Link.Proxy(peer)
	s.b.Check(err)
	s.b.Cleanup(func() { proxy.Close() })
	return proxy.Addr().String()
}

// layOut chooses the addresses and directories of nodes that do not run coordd.
func (s *System) layOut() (nodes []*cluster.Node) {
	for i := range s.Size {
		port := cluster.FreePorts(s.b, 1)
		nodes = append(nodes, &cluster.Node{Name: fmt.Sprint("node-", i+1), Dir: s.b.TempDir(),
			Addr: fmt.Sprint("127.0.0.1:", port), PeerAddr: fmt.Sprint("127.0.0.1:", port+cluster.PeerOffset)})
	}
	return nodes
}

// spawn adds a node that does not run coordd.
func (s *System) spawn(n *cluster.Node, binary string, args ...string) {
	spec := cluster.Spec{Name: s.Name + ": " + n.Name, Path: binary, Dir: n.Dir, Args: slices.Concat(args, s.Args)}
	s.add(n, func() *cluster.Process { return cluster.Spawn(s.b, spec, filepath.Join(n.Dir, "output")) })
}

func (s *System) add(n *cluster.Node, start func() *cluster.Process) {
	s.Nodes = append(s.Nodes, &Node{Node: n, Proc: start(), start: start, b: s.b})
}

func splitAddr(addr string) (host, port string) {
	host, port, _ = strings.Cut(addr, ":")
	return host, port
}
