package clients

import (
	"net"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// redis-cli and the three kinds of client of go-redis, over TLS alone: whatever
// address a page or a message of Sentinel tells them, it is where TLS is spoken.
func TestTLSClients(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	c := rig.StartTLS(t, 3)
	config := c.CA.Client(t, c.Own)
	plain := redis.NewClient(&redis.Options{Addr: c.Secure[0], TLSConfig: config})
	defer plain.Close()
	t.Run("redis-cli", func(t *testing.T) {
		_, port, _ := net.SplitHostPort(c.Secure[1])
		path := cluster.Require(t, "redis-cli", "redis-tools")
		for _, further := range [][]string{nil, {"-c"}, {"-3"}} {
			args := append([]string{"-p", port, "--tls", "--cacert", c.CA.File, "--cert", c.Own.File, "--key", c.Own.KeyFile}, further...)
			out, diag, code, err := cluster.Run(cluster.Spec{Path: path, Args: args}, "SET cli v\nGET cli\n", rig.ToolWithin)
			if err != nil || code != 0 || diag != "" || !strings.HasSuffix(strings.TrimSpace(out), "v") || !strings.HasPrefix(out, "OK") {
				t.Errorf("redis-cli %v: exit code %d, %v, %q, %q", further, code, err, out, diag)
			}
		}
	})
	t.Run("plain", func(t *testing.T) {
		other := redis.NewClient(&redis.Options{Addr: c.Secure[1], TLSConfig: config, Protocol: 2})
		defer other.Close()
		requireWritesSeen(t, plain, other)
	})
	t.Run("pubsub", func(t *testing.T) {
		sub := plain.Subscribe(t.Context(), "news")
		defer sub.Close()
		if _, err := sub.Receive(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.Nodes[2].Do(t, "PUBLISH", "news", "hello")
		if m, err := sub.ReceiveMessage(t.Context()); err != nil || m.Payload != "hello" {
			t.Errorf("message %v, %v", m, err)
		}
	})
	t.Run("cluster", func(t *testing.T) {
		client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.Secure[:1], TLSConfig: config})
		defer client.Close()
		requireWritesSeen(t, client, plain)
		requireShards(t, client)
	})
	t.Run("addresses", func(t *testing.T) {
		for i, n := range c.Nodes {
			secure, err := c.Dial(t, i, config).Do("INFO", "replication", "raft")
			if err != nil {
				t.Fatal(err)
			}
			plain := n.Do(t, "INFO", "replication", "raft")
			for j, other := range c.Nodes {
				if strings.Contains(secure.Str, "leader_addr="+other.Addr) || strings.Contains(plain.Str, "leader_addr="+c.Secure[j]) {
					t.Errorf("over TLS INFO says\n%s\nelse\n%s", secure.Str, plain.Str)
				}
			}
		}
	})
	t.Run("failover", func(t *testing.T) {
		master := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: rig.MasterName, SentinelAddrs: c.Secure, TLSConfig: config})
		defer master.Close()
		replica := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: rig.MasterName, SentinelAddrs: c.Secure, TLSConfig: config, ReplicaOnly: true})
		defer replica.Close()
		requireWritesSeen(t, master, replica)
		requireRole(t, master, "master")
		requireRole(t, replica, "slave")
		leader := c.Leader(t)
		leader.Kill(t)
		cluster.Poll(t, cluster.LeaderWithin, "a write to the next master", func() error {
			return master.Set(t.Context(), "after", "v", 0).Err()
		})
		requireRole(t, master, "master")
		leader.Start(t)
		leader.WaitReady(t)
	})
	c.RequireEqual(t, 1)
}

// The clients of other languages, over TLS alone.
func TestTLSOtherLanguages(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	node := cluster.Require(t, "node", "nodejs")
	cluster.Require(t, "npm", "npm")
	if diag := nodeModules(); diag != "" {
		t.Fatal(diag)
	}
	c := rig.StartTLS(t, 3)
	for _, program := range []struct{ dir, language, file string }{
		{pythonPrograms, requirePython(t), "encrypted.py"},
		{nodePrograms, node, "encrypted.mjs"},
	} {
		t.Run(program.file, func(t *testing.T) {
			args := append([]string{program.file, rig.MasterName}, c.Secure...)
			env := []string{"TLS_CA=" + c.CA.File, "TLS_CERT=" + c.Own.File, "TLS_KEY=" + c.Own.KeyFile}
			spec := cluster.Spec{Name: program.file, Path: program.language, Args: args, Dir: program.dir, Env: env}
			out := cluster.Converse(t, spec, rig.ScriptWithin, func(string) string { return "what?" })
			if !strings.HasSuffix(out, "all is well\n") {
				t.Errorf("%s printed\n%s", program.file, out)
			}
		})
	}
	c.RequireEqual(t, 1)
}
