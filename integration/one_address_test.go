//go:build linux

package integration

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"coordd/internal/testrig/cluster"
)

// startLoadBalancer runs the manual's HAProxy configuration, and returns its address.
func startLoadBalancer(t *testing.T, c *cluster.Cluster) string {
	dir, addr := t.TempDir(), fmt.Sprint("127.0.0.1:", cluster.FreePorts(t, 1))
	replace := []string{"bind :6379", "bind " + addr}
	for i, n := range c.Nodes {
		_, httpPort, _ := net.SplitHostPort(n.Do(t, "CONFIG", "GET", "http-addr").Elems[1].Str)
		replace = append(replace, fmt.Sprintf("10.0.0.%d:6379 port 9379", i+1), n.Addr+" port "+httpPort)
	}
	writeExample(t, dir, "deploy/haproxy.cfg", replace...)
	haproxy := cluster.Spec{Name: "haproxy", Path: cluster.Require(t, "haproxy", "haproxy"), Dir: dir, Args: []string{"-db", "-f", "haproxy.cfg"}}
	cluster.Spawn(t, haproxy, filepath.Join(dir, "log"))
	cluster.Poll(t, cluster.ReadyWithin, "HAProxy", func() error {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return addr
}

// raftLeader is Cluster.Leader for nodes that all report the role of a master.
func raftLeader(t *testing.T, c *cluster.Cluster) (leader *cluster.Node) {
	cluster.Poll(t, cluster.LeaderWithin, "a leader", func() error {
		for _, leader = range c.Nodes {
			if strings.Contains(leader.Do(t, "INFO", "raft").Str, "raft_group_1:role=leader") {
				return nil
			}
		}
		return errors.New("there is none")
	})
	return leader
}

// A leader that is cut off still answers PING, so only the check of /readyz takes its clients away.
func TestClientsBehindOneAddress(t *testing.T) {
	slow(t)
	t.Parallel()
	node := cluster.Require(t, "node", "nodejs")
	cluster.Require(t, "npm", "npm")
	if diag := nodeModules(); diag != "" {
		t.Fatal(diag)
	}
	for _, fault := range []string{"kill", "partition"} {
		t.Run(fault, func(t *testing.T) {
			c, isolate := newBehindProxies(t, "--report-role", "master", "--cluster-enabled", "no", "--http-addr", "127.0.0.1:0")
			c.StartAll(t)
			program := cluster.Spec{Name: "one-address", Path: node, Dir: nodePrograms, Args: []string{"one-address.mjs", masterName, startLoadBalancer(t, c)}}
			out := cluster.Converse(t, program, scriptWithin, func(string) string {
				if fault == "kill" {
					raftLeader(t, c).Kill(t)
				} else {
					isolate(raftLeader(t, c))
				}
				return "killed"
			})
			if !strings.HasSuffix(out, "all is well\n") {
				t.Errorf("the program printed\n%s", out)
			}
		})
	}
}
