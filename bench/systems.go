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

// Names of systems that several pages use.
const (
	redisAlone    = "Redis"
	redisReplicas = "Redis, 2 replicas"
	coorddOne     = "coordd, 1 node"
	coorddThree   = "coordd, 3 nodes"
	etcdThree     = "etcd, 3 nodes"
	uhahaThree    = "uhaha kvdb, 3 nodes"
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
	name   string
	nodes  []*process
	kind   kind
	groups int    // of coordd, if it was started with --groups
	load   string // of etcd, and in the slow profile: the program that does its jobs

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

// target is the address that a load is sent to.
type target struct {
	addr string
	sys  *system
}

// kill ends a system whose data is no longer needed.
func (s *system) kill() {
	for _, node := range s.nodes {
		node.Kill()
	}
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
func (s *system) await(ctx context.Context) error { return s.poll(ctx, s.settle) }

// awaitIdle is await, and also waits for the end of coordd's snapshots.
func (s *system) awaitIdle(ctx context.Context) error {
	if err := s.await(ctx); err != nil || s.kind != coorddKind {
		return err
	}
	return s.poll(ctx, func(ctx context.Context) error {
		for _, node := range s.nodes {
			info, err := ask(ctx, node.addr, "INFO", "persistence")
			if err != nil {
				return err
			}
			if strings.Contains(info, "rdb_bgsave_in_progress:1") {
				return fmt.Errorf("%s is still taking a snapshot", node.name)
			}
		}
		return nil
	})
}

// poll repeats check until it succeeds, a node ends or startWait is over.
func (s *system) poll(ctx context.Context, check func(context.Context) error) error {
	bounded, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	for {
		err := check(bounded)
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
	if s.kind == coorddKind {
		// A read waits until the node it is sent to has applied everything
		// that was acknowledged before.
		_, err := ask(ctx, node.addr, "EXISTS", "settle")
		return err
	}
	if first {
		if err := awaitReplicas(ctx, node.addr, len(s.nodes)-1); err != nil {
			return err
		}
	}
	info, err := ask(ctx, node.addr, "INFO", "persistence")
	if err == nil && !strings.Contains(info, "aof_rewrite_in_progress:0") {
		return errors.New("still rewriting its append-only file")
	}
	return err
}

// awaitReplicas returns when the replicas of a Redis have all of its writes.
func awaitReplicas(ctx context.Context, addr string, replicas int) error {
	conns, closeAll, err := dialAll(ctx, addr, 1)
	defer closeAll()
	if err != nil {
		return err
	}
	if err := done(conns[0], "SET", "settle", "1"); err != nil {
		return err
	}
	got, err := conns[0].Do("WAIT", strconv.Itoa(replicas), "1000")
	if err == nil && int(got.Int) < replicas {
		return fmt.Errorf("%d of %d replicas have caught up", got.Int, replicas)
	}
	return err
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
