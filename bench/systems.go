package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/bench/internal/delay"
	"coordd/bench/internal/launch"
)

// startWait is how long a system has to be ready for use.
const startWait = 30 * time.Second

// The columns of the page.
const (
	redisAlone     = "Redis"
	redisReplicas  = "Redis, 2 replicas"
	redis8Replicas = "Redis 8, 2 replicas"
	coorddOne      = "coordd, 1 node"
	coorddThree    = "coordd, 3 nodes"
	coorddFollower = "coordd, 3 nodes, through a follower"
	etcdThree      = "etcd, 3 nodes"
	uhahaThree     = "uhaha kvdb, 3 nodes"

	// baseline is the system that ratios are given to: as many copies as
	// coordd with three nodes has, though not the same promise.
	baseline = redisReplicas
)

// kind says what a system speaks and how it is asked.
type kind int

const (
	coorddKind kind = iota
	redisKind
	etcdKind
	uhahaKind
)

// system is a set of processes that hold one data set.
type system struct {
	name  string
	nodes []*process
	kind  kind
	lease bool   // of coordd: its reads are answered by the leader's lease
	load  string // of etcd, and in the slow profile: the program that does its jobs

	link    *delay.Link // between its nodes; nil: plain loopback
	proxies []net.Listener
}

// advertise returns the addresses at which the nodes reach each other's peer ports.
func (s *system) advertise(peers []string) ([]string, error) {
	if s.link == nil {
		return peers, nil
	}
	var addrs []string
	for _, peer := range peers {
		proxy, err := s.link.Proxy(peer)
		if err != nil {
			return nil, err
		}
		s.proxies, addrs = append(s.proxies, proxy), append(addrs, proxy.Addr().String())
	}
	return addrs, nil
}

// programs are what this run has built or found.
type programs struct {
	coordd   string
	etcdLoad string
	kvdb     string
	redis8   string // "": not installed
}

// target is a column of the page: an address that the load is sent to.
type target struct {
	name string
	addr string
	sys  *system
}

// startAll starts every system. What has been started is returned with an
// error too, for stopAll.
func startAll(ctx context.Context, dir string, have programs) ([]*system, error) {
	boots := []func(sys *system, dir string) error{
		func(sys *system, dir string) error { return startRedis(sys, dir, redisAlone, "redis-server", 0) },
		func(sys *system, dir string) error { return startRedis(sys, dir, redisReplicas, "redis-server", 2) },
		func(sys *system, dir string) error { return startCoordd(sys, dir, coorddOne, have.coordd, 1) },
		func(sys *system, dir string) error { return startCoordd(sys, dir, coorddThree, have.coordd, 3) },
		func(sys *system, dir string) error {
			sys.lease = true
			return startCoordd(sys, dir, coorddThree, have.coordd, 3, "--reads", "lease")
		},
		func(sys *system, dir string) error { return startEtcd(sys, dir, have.etcdLoad, 3) },
		func(sys *system, dir string) error { return startUhaha(ctx, sys, dir, have.kvdb, 3) },
	}
	if have.redis8 != "" {
		boots = slices.Insert(boots, 2, func(sys *system, dir string) error { return startRedis(sys, dir, redis8Replicas, have.redis8, 2) })
	}
	var systems []*system
	for _, boot := range boots {
		sys := &system{}
		systems = append(systems, sys)
		if err := boot(sys, filepath.Join(dir, fmt.Sprintf("system-%d", len(systems)))); err != nil {
			return systems, err
		}
		if err := sys.await(ctx); err != nil {
			return systems, fmt.Errorf("%s: %w", sys.name, err)
		}
	}
	return systems, nil
}

func stopAll(systems []*system) {
	for _, sys := range systems {
		for _, node := range slices.Backward(sys.nodes) {
			node.Stop()
		}
		for _, proxy := range sys.proxies {
			proxy.Close()
		}
	}
}

// startRedis starts one Redis and its replicas. Beyond durability the settings
// are Redis's defaults; only RDB snapshots are off, since the append-only file
// already holds everything.
func startRedis(sys *system, dir, name, binary string, replicas int) error {
	sys.name, sys.kind = name, redisKind
	addrs, err := launch.FreeAddrs(1 + replicas)
	if err != nil {
		return err
	}
	host, masterPort, err := net.SplitHostPort(addrs[0])
	if err != nil {
		return err
	}
	for i, addr := range addrs {
		_, port, err := net.SplitHostPort(addr)
		if err != nil {
			return err
		}
		nodeDir, nodeName := filepath.Join(dir, strconv.Itoa(i)), name
		args := []string{"--bind", host, "--port", port, "--dir", nodeDir, "--daemonize", "no",
			"--save", "", "--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", "0"}
		if replicas > 0 {
			nodeName = name + ": master"
		}
		if i > 0 {
			nodeName = fmt.Sprintf("%s: replica %d", name, i)
			args = append(args, "--replicaof", host, masterPort)
		}
		node, err := start(nodeName, addr, nodeDir, binary, args...)
		if err != nil {
			return err
		}
		sys.nodes = append(sys.nodes, node)
	}
	return nil
}

// startCoordd starts a coordd cluster of n nodes with default settings, but for
// those given.
func startCoordd(sys *system, dir, name, binary string, n int, settings ...string) error {
	sys.name = name
	addrs, err := launch.FreeAddrs(2 * n)
	if err != nil {
		return err
	}
	clients, peers := addrs[:n], addrs[n:]
	advertised, err := sys.advertise(peers)
	if err != nil {
		return err
	}
	for i := range n {
		nodeDir, nodeName := filepath.Join(dir, strconv.Itoa(i)), name
		args := []string{"serve", "--addr", clients[i], "--peer-addr", peers[i], "--dir", filepath.Join(nodeDir, "data")}
		if n > 1 {
			nodeName = fmt.Sprintf("%s: node %d", name, i+1)
			args = append(args, "--bootstrap-expect", strconv.Itoa(n), "--peer-advertise", advertised[i], "--join", strings.Join(advertised, ","))
		}
		node, err := start(nodeName, clients[i], nodeDir, binary, append(args, settings...)...)
		if err != nil {
			return err
		}
		sys.nodes = append(sys.nodes, node)
	}
	return nil
}

// await returns when every node of the system serves and has all data.
func (s *system) await(ctx context.Context) error {
	bounded, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	for {
		err := s.settle(bounded)
		if err == nil {
			return nil
		}
		for _, node := range s.nodes {
			if dead := node.Ended(); dead != nil {
				return dead
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-bounded.Done():
			return fmt.Errorf("not ready in %s: %w", startWait, err)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// settle returns when nothing is left to do of what the system has been given:
// otherwise the work of one measurement would be charged to the next.
func (s *system) settle(ctx context.Context) error {
	for i, node := range s.nodes {
		if err := s.settleNode(ctx, node, i == 0); err != nil {
			return fmt.Errorf("%s: %w", node.name, err)
		}
	}
	return nil
}

func (s *system) settleNode(ctx context.Context, node *process, first bool) error {
	switch {
	case s.kind == etcdKind:
		return etcdHealthy(ctx, node.addr)
	case s.kind == uhahaKind && first:
		return uhahaReady(ctx, node.addr, len(s.nodes))
	case s.kind == uhahaKind:
		return nil // the leader knows all that is asked
	}
	db := redis.NewClient(&redis.Options{Addr: node.addr, MaxRetries: -1, ReadTimeout: startWait})
	defer db.Close()
	if s.kind == coorddKind {
		// A read waits until the node it is sent to has applied everything
		// that was acknowledged before.
		_, err := db.Exists(ctx, "settle").Result()
		return err
	}
	if first {
		if err := db.Set(ctx, "settle", "1", 0).Err(); err != nil {
			return err
		}
		replicas := len(s.nodes) - 1
		got, err := db.Wait(ctx, replicas, startWait/2).Result()
		if err != nil {
			return err
		}
		if int(got) < replicas {
			return fmt.Errorf("%d of %d replicas have caught up", got, replicas)
		}
	}
	info, err := db.Info(ctx, "persistence").Result()
	if err != nil {
		return err
	}
	if !strings.Contains(info, "aof_rewrite_in_progress:0") {
		return errors.New("still rewriting its append-only file")
	}
	return nil
}

// targets lists the columns. The leader of three nodes is looked up anew at
// every call, since leadership may move.
func targets(ctx context.Context, systems []*system) ([]target, error) {
	var all []target
	for _, sys := range systems {
		if sys.kind != coorddKind || len(sys.nodes) == 1 {
			all = append(all, target{sys.name, sys.nodes[0].addr, sys})
			continue
		}
		leader, err := sys.leader(ctx)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", sys.name, err)
		}
		follower := sys.nodes[(leader+1)%len(sys.nodes)]
		all = append(all,
			target{sys.name, sys.nodes[leader].addr, sys},
			target{coorddFollower, follower.addr, sys})
	}
	return all, nil
}

// leader finds the node whose ROLE says master. While one is being elected there
// is none for a moment.
func (s *system) leader(ctx context.Context) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	for {
		i, err := s.leaderNow(ctx)
		if err == nil {
			return i, nil
		}
		select {
		case <-ctx.Done():
			return 0, err
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func (s *system) leaderNow(ctx context.Context) (int, error) {
	for i, node := range s.nodes {
		db := redis.NewClient(&redis.Options{Addr: node.addr})
		role, err := db.Do(ctx, "ROLE").Slice()
		_ = db.Close()
		if err != nil {
			return 0, fmt.Errorf("%s: ROLE: %w", node.name, err)
		}
		if len(role) > 0 && role[0] == "master" {
			return i, nil
		}
	}
	return 0, errors.New("no node calls itself master")
}

// memoryRow is the peak memory of one process.
type memoryRow struct {
	name  string
	bytes int64
}

func peakMemory(systems []*system) []memoryRow {
	var rows []memoryRow
	for _, sys := range systems {
		if sys.lease {
			continue // the same program with the same data
		}
		for _, node := range sys.nodes {
			rows = append(rows, memoryRow{node.name, node.peakBytes()})
		}
	}
	return rows
}
