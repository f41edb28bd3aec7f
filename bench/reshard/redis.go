package main

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"coordd/integration/cluster"
	"coordd/ring"
)

// redis moves the keys of coordd's second group between two Redis masters, which have no
// replicas and no persistence. Both systems pick the lower half of the slots.
func (b *benchmark) redis(t cluster.T) {
	cli := cluster.Require(t, "redis-cli", "redis-tools")
	want := int64(len(selectKeys(b.data, inLastGroup(2))))
	for _, pipeline := range []string{"10", "1000"} { // 10 is the default
		from, to := startRedisCluster(t)
		b.data.Write(t, from.Addr)
		began := time.Now()
		stdout, stderr, code, err := cluster.Run(cluster.Spec{Path: cli, Args: []string{
			"--cluster", "reshard", from.Addr, "--cluster-yes", "--cluster-slots", strconv.Itoa(ring.Slots / 2), "--cluster-pipeline", pipeline,
			"--cluster-from", from.Do(t, "CLUSTER", "MYID").Str, "--cluster-to", to.Do(t, "CLUSTER", "MYID").Str,
		}}, "", 10*time.Minute)
		took := time.Since(began)
		if moved := to.Do(t, "DBSIZE").Int; err != nil || code != 0 || moved != want {
			t.Fatalf("redis-cli moved %d of %d keys: exit status %d, error %v: %s%s", moved, want, code, err, stdout[max(0, len(stdout)-1000):], stderr)
		}
		row("`redis-cli --cluster reshard --cluster-pipeline "+pipeline+"`, no replicas, in memory", "%d keys in %.1f s", want, took.Seconds())
	}
}

// startRedisCluster returns a master with all slots and one with none.
func startRedisCluster(t cluster.T) (full, empty *cluster.Node) {
	start := func() *cluster.Node {
		addr, _ := cluster.SpawnRedis(t, "--cluster-enabled", "yes")
		return &cluster.Node{Name: "Redis", Addr: addr}
	}
	full, empty = start(), start()
	host, port, _ := net.SplitHostPort(empty.Addr)
	full.Do(t, "CLUSTER", "ADDSLOTSRANGE", "0", strconv.Itoa(ring.Slots-1))
	full.Do(t, "CLUSTER", "MEET", host, port)
	for _, n := range []*cluster.Node{full, empty} {
		cluster.Poll(t, time.Minute, "Redis Cluster to form", func() error {
			if info := n.Do(t, "CLUSTER", "INFO").Str; !strings.Contains(info, "cluster_state:ok") {
				return fmt.Errorf("CLUSTER INFO: %s", info)
			}
			return nil
		})
	}
	return full, empty
}
