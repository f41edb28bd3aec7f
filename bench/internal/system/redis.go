package system

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"coordd/bench/internal/load"
	"coordd/ring"
)

func (s *System) startRedis() {
	for i, n := range s.layOut() {
		host, port := splitAddr(n.Addr)
		args := []string{"--bind", host, "--port", port, "--dir", n.Dir,
			"--save", "", "--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", "0"}
		if i > 0 && s.Kind == KindRedis {
			host, port := splitAddr(s.Nodes[0].Addr)
			args = append(args, "--replicaof", host, port)
		}
		s.spawn(n, cmp.Or(s.Binary, s.b.Redis), args...)
		s.Nodes[i].AwaitKeys(0)
	}
	if s.Kind == KindRedisCluster {
		s.formRedisCluster()
	}
}

// formRedisCluster divides the slots among the first nodes, and makes the next ones their replicas.
func (s *System) formRedisCluster() {
	for i, n := range s.Nodes {
		if i < s.Groups {
			n.Do("CLUSTER", "ADDSLOTSRANGE", strconv.Itoa(ring.Slots*i/s.Groups), strconv.Itoa(ring.Slots*(i+1)/s.Groups-1))
		}
		for _, other := range s.Nodes[:i] { // gossip alone would take seconds
			host, port := splitAddr(other.Addr)
			n.Do("CLUSTER", "MEET", host, port)
		}
	}
	for i := s.Groups; i < s.Groups*s.Replicas; i++ {
		master := s.Nodes[i%s.Groups].Do("CLUSTER", "MYID").Str
		s.poll("a replica to know its master", func() error { return s.Nodes[i].succeeds("CLUSTER", "REPLICATE", master) })
	}
}

func (s *System) redisReady(n *Node) error {
	if s.Kind == KindRedis && s.Size > 1 && n == s.Nodes[0] {
		c := load.Dial(s.b, n.Addr)
		defer c.Close()
		c.Do("SET", "settle", "1") // WAIT covers the log up to its own connection's last write
		if got := c.Do("WAIT", strconv.Itoa(s.Size-1), "1000").Int; int(got) < s.Size-1 {
			return fmt.Errorf("only %d replicas have caught up", got)
		}
	}
	info, err := n.Info("default")
	switch {
	case err != nil:
		return err
	case info["aof_rewrite_in_progress"] != "0" || info["loading"] != "0":
		return errors.New("it is loading or rewriting its append-only file")
	case info["master_link_status"] == "down":
		return errors.New("it is not connected to its master")
	case s.Kind == KindRedisCluster && !strings.Contains(n.Do("CLUSTER", "INFO").Str, "cluster_state:ok"):
		return errors.New("the cluster has not formed")
	}
	return nil
}
