package integration

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/testrig/cluster"
)

// tlsNodes is a cluster whose clients may speak TLS.
type tlsNodes struct {
	*cluster.Cluster
	ca     *cluster.CA
	own    cluster.Certificate // of every node, and of clients that have one
	secure []string            // addresses, by node
}

func nextHour() time.Time { return time.Now().Add(time.Hour) }

// newTLS lays out some nodes that speak TLS and starts nothing.
func newTLS(t *testing.T, nodes int, args ...string) *tlsNodes {
	t.Helper()
	ca := cluster.NewCA(t)
	c := &tlsNodes{ca: ca, own: ca.Issue(t, nextHour())}
	args = append([]string{"--tls-cert-file", c.own.File, "--tls-key-file", c.own.KeyFile, "--tls-ca-cert-file", ca.File}, args...)
	c.Cluster = cluster.New(t, cluster.Options{Binary: binary(t), Nodes: nodes, Args: args})
	for _, n := range c.Nodes {
		port := cluster.FreePorts(t, 1)
		n.Args = append(n.Args, "--tls-port", fmt.Sprint(port))
		c.secure = append(c.secure, fmt.Sprintf("127.0.0.1:%d", port))
	}
	return c
}

func startTLS(t *testing.T, nodes int, args ...string) *tlsNodes {
	t.Helper()
	c := newTLS(t, nodes, args...)
	c.StartAll(t)
	if nodes > 1 {
		waitKnown(t, c.Cluster, 1)
	}
	return c
}

// dial connects to a node with TLS.
func (c *tlsNodes) dial(t *testing.T, node int, config *tls.Config) *cluster.Client {
	t.Helper()
	client, err := cluster.DialTLS(c.secure[node], config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

func requireReply(t *testing.T, c *cluster.Client, want string, args ...string) {
	t.Helper()
	reply, err := c.Do(args...)
	if err != nil || reply.Str != want {
		t.Fatalf("%q: %q, %v, want %q", args, reply.Str, err, want)
	}
}

// redis-cli and the three kinds of client of go-redis, over TLS alone: whatever
// address a page or a message of Sentinel tells them, it is where TLS is spoken.
func TestTLSClients(t *testing.T) {
	slow(t)
	t.Parallel()
	c := startTLS(t, 3)
	config := c.ca.Client(t, c.own)
	plain := redis.NewClient(&redis.Options{Addr: c.secure[0], TLSConfig: config})
	defer plain.Close()
	t.Run("redis-cli", func(t *testing.T) {
		_, port, _ := net.SplitHostPort(c.secure[1])
		path := cluster.Require(t, "redis-cli", "redis-tools")
		for _, further := range [][]string{nil, {"-c"}, {"-3"}} {
			args := append([]string{"-p", port, "--tls", "--cacert", c.ca.File, "--cert", c.own.File, "--key", c.own.KeyFile}, further...)
			out, diag, code, err := cluster.Run(cluster.Spec{Path: path, Args: args}, "SET cli v\nGET cli\n", cliWithin)
			if err != nil || code != 0 || diag != "" || !strings.HasSuffix(strings.TrimSpace(out), "v") || !strings.HasPrefix(out, "OK") {
				t.Errorf("redis-cli %v: exit code %d, %v, %q, %q", further, code, err, out, diag)
			}
		}
	})
	t.Run("plain", func(t *testing.T) {
		other := redis.NewClient(&redis.Options{Addr: c.secure[1], TLSConfig: config, Protocol: 2})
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
		client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.secure[:1], TLSConfig: config})
		defer client.Close()
		requireWritesSeen(t, client, plain)
		requireShards(t, client)
	})
	t.Run("addresses", func(t *testing.T) {
		for i, n := range c.Nodes {
			secure, err := c.dial(t, i, config).Do("INFO", "replication", "raft")
			if err != nil {
				t.Fatal(err)
			}
			plain := n.Do(t, "INFO", "replication", "raft")
			for j, other := range c.Nodes {
				if strings.Contains(secure.Str, "leader_addr="+other.Addr) || strings.Contains(plain.Str, "leader_addr="+c.secure[j]) {
					t.Errorf("over TLS INFO says\n%s\nelse\n%s", secure.Str, plain.Str)
				}
			}
		}
	})
	t.Run("failover", func(t *testing.T) {
		master := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: masterName, SentinelAddrs: c.secure, TLSConfig: config})
		defer master.Close()
		replica := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: masterName, SentinelAddrs: c.secure, TLSConfig: config, ReplicaOnly: true})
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

// The message of a change of master names, to each client, a place that it can
// dial.
func TestSwitchMasterNamesTheRightPort(t *testing.T) {
	t.Parallel()
	c := startTLS(t, 3)
	leader := c.Leader(t)
	watcher := 0
	for c.Nodes[watcher] == leader {
		watcher++
	}
	waitForMaster(t, c.Cluster, c.Nodes[watcher])
	secure, plain := c.dial(t, watcher, c.ca.Client(t, c.own)), c.Nodes[watcher].Dial(t)
	for _, client := range []*cluster.Client{secure, plain} {
		if _, err := client.Do("SUBSCRIBE", "+switch-master"); err != nil {
			t.Fatal(err)
		}
	}
	leader.Kill(t)
	next := c.Leader(t)
	for i, n := range c.Nodes {
		if n != next {
			continue
		}
		for client, addr := range map[*cluster.Client]string{secure: c.secure[i], plain: n.Addr} {
			message, err := client.Receive()
			want := strings.Replace(addr, ":", " ", 1)
			if err != nil || len(message.Elems) != 3 || !strings.HasSuffix(message.Elems[2].Str, " "+want) {
				t.Errorf("%+v, %v: want the master at %s", message, err, want)
			}
		}
	}
}

// The clients of other languages, over TLS alone.
func TestTLSOtherLanguages(t *testing.T) {
	slow(t)
	t.Parallel()
	node := cluster.Require(t, "node", "nodejs")
	cluster.Require(t, "npm", "npm")
	if diag := nodeModules(); diag != "" {
		t.Fatal(diag)
	}
	c := startTLS(t, 3)
	for _, program := range []struct{ dir, language, file string }{
		{pythonPrograms, requirePython(t), "encrypted.py"},
		{nodePrograms, node, "encrypted.mjs"},
	} {
		t.Run(program.file, func(t *testing.T) {
			args := append([]string{program.file, masterName}, c.secure...)
			env := []string{"TLS_CA=" + c.ca.File, "TLS_CERT=" + c.own.File, "TLS_KEY=" + c.own.KeyFile}
			spec := cluster.Spec{Name: program.file, Path: program.language, Args: args, Dir: program.dir, Env: env}
			out := cluster.Converse(t, spec, scriptWithin, func(string) string { return "what?" })
			if !strings.HasSuffix(out, "all is well\n") {
				t.Errorf("%s printed\n%s", program.file, out)
			}
		})
	}
	c.RequireEqual(t, 1)
}

// requireTurnedAway checks that a connection gets no answer to a command.
func requireTurnedAway(t *testing.T, what, addr string, config *tls.Config) {
	t.Helper()
	client, err := cluster.DialTLS(addr, config)
	if err != nil {
		return
	}
	defer client.Close()
	if reply, err := client.Do("PING"); err == nil {
		t.Errorf("%s: answered %q", what, reply.Str)
	}
}

// Whoever cannot prove what the node asks for gets no answer, and nobody else
// notices.
func TestTLSRefusals(t *testing.T) {
	t.Parallel()
	c := startTLS(t, 1)
	good := c.dial(t, 0, c.ca.Client(t, c.own))
	requireReply(t, good, "PONG", "PING")
	stranger := cluster.NewCA(t)
	for what, config := range map[string]*tls.Config{
		"no certificate":                 c.ca.Client(t),
		"a certificate of another CA":    c.ca.Client(t, stranger.Issue(t, nextHour())),
		"an expired certificate":         c.ca.Client(t, c.ca.Issue(t, time.Now().Add(-time.Minute))),
		"a certificate for other things": c.ca.Client(t, c.ca.Issue(t, nextHour(), x509.ExtKeyUsageCodeSigning)),
	} {
		requireTurnedAway(t, what, c.secure[0], config)
	}
	if _, err := cluster.DialTLS(c.secure[0], stranger.Client(t, c.own)); err == nil {
		t.Error("a client that believes another CA is content")
	}
	if _, err := cluster.Do(c.secure[0], "PING"); err == nil {
		t.Error("plain speech where TLS is spoken is answered")
	}
	if _, err := cluster.DialTLS(c.Nodes[0].Addr, c.ca.Client(t, c.own)); err == nil {
		t.Error("TLS where plain speech is served is answered")
	}
	requireReply(t, good, "PONG", "PING")
	c.Nodes[0].Do(t, "PING")

	// The same node, when it has been told to ask less.
	c.Nodes[0].Do(t, "CONFIG", "SET", "tls-auth-clients", "optional")
	requireReply(t, c.dial(t, 0, c.ca.Client(t)), "PONG", "PING")
	requireTurnedAway(t, "optional: a certificate of another CA", c.secure[0], c.ca.Client(t, stranger.Issue(t, nextHour())))
	c.Nodes[0].Do(t, "CONFIG", "SET", "tls-auth-clients", "no", "tls-protocols", "TLSv1.3")
	requireReply(t, c.dial(t, 0, c.ca.Client(t)), "PONG", "PING")
	old := c.ca.Client(t)
	old.MaxVersion = tls.VersionTLS12
	requireTurnedAway(t, "an older version", c.secure[0], old)
	c.Nodes[0].Do(t, "CONFIG", "SET", "tls-auth-clients", "yes")
	requireTurnedAway(t, "no certificate, asked for again", c.secure[0], c.ca.Client(t))
}

// A new certificate is taken up without a restart, by CONFIG SET at once and by
// itself before long; open connections stay. What is no certificate is not.
func TestTLSReload(t *testing.T) {
	t.Parallel()
	c := startTLS(t, 1)
	n := c.Nodes[0]
	config := c.ca.Client(t, c.own)
	before := c.dial(t, 0, config)
	first := before.ShownBy().SerialNumber

	c.ca.Renew(t, c.own, nextHour())
	n.Do(t, "CONFIG", "SET", "tls-cert-file", c.own.File)
	second := c.dial(t, 0, config).ShownBy().SerialNumber
	if second.Cmp(first) == 0 {
		t.Error("CONFIG SET of the same name did not read the file again")
	}
	other := c.ca.Issue(t, nextHour())
	n.Do(t, "CONFIG", "SET", "tls-cert-file", other.File, "tls-key-file", other.KeyFile)
	third := c.dial(t, 0, config).ShownBy().SerialNumber
	if third.Cmp(second) == 0 {
		t.Error("CONFIG SET of another name changed nothing")
	}
	c.ca.Renew(t, other, nextHour())
	cluster.Poll(t, cluster.ReadyWithin, "a changed file to be noticed", func() error {
		if c.dial(t, 0, config).ShownBy().SerialNumber.Cmp(third) == 0 {
			return errors.New("the old certificate is shown")
		}
		return nil
	})

	if err := os.WriteFile(other.File, []byte("no certificate"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"tls-cert-file", other.File}, {"tls-ca-cert-file", ""}, {"tls-ca-cert-file", "/nowhere"}, {"tls-key-file", c.ca.File}} {
		reply, err := cluster.Do(n.Addr, append([]string{"CONFIG", "SET"}, args...)...)
		want := "ERR CONFIG SET failed (possibly related to argument '" + args[0] + "') - Unable to update TLS configuration. Check server logs."
		if err != nil || reply.Str != want {
			t.Errorf("CONFIG SET %v: %q, %v", args, reply.Str, err)
		}
	}
	n.Process().AwaitOutput(t, "cannot be used, keeping the current certificates")
	requireReply(t, c.dial(t, 0, config), "PONG", "PING")
	requireReply(t, before, "PONG", "PING")
}

// A client that goes while it waits is noticed over TLS, too: nothing is taken
// for it.
func TestTLSClientGoesWhileItWaits(t *testing.T) {
	t.Parallel()
	c := startTLS(t, 1)
	n := c.Nodes[0]
	waiting := c.dial(t, 0, c.ca.Client(t, c.own))
	requireReply(t, waiting, "OK", "CLIENT", "SETNAME", "waiting")
	if err := waiting.Send("BLPOP", "queue", "0"); err != nil {
		t.Fatal(err)
	}
	blocked := func(want bool) {
		cluster.Poll(t, cluster.EqualWithin, fmt.Sprint("a blocked client: ", want), func() error {
			list := n.Do(t, "CLIENT", "LIST").Str
			if strings.Contains(list, " name=waiting ") != want || want && !strings.Contains(list, "flags=b") {
				return errors.New(list)
			}
			return nil
		})
	}
	blocked(true)
	waiting.Close()
	blocked(false)
	n.Do(t, "RPUSH", "queue", "task")
	if left := n.Do(t, "LRANGE", "queue", "0", "-1"); len(left.Elems) != 1 {
		t.Errorf("the queue holds %v", left)
	}
}

// A node may speak nothing but TLS.
func TestTLSAlone(t *testing.T) {
	t.Parallel()
	c := newTLS(t, 1)
	n := c.Nodes[0]
	n.Args = append(n.Args, "--addr", "127.0.0.1:0")
	n.Start(t)
	config := c.ca.Client(t, c.own)
	cluster.Poll(t, cluster.ReadyWithin, "the node to answer", func() error {
		client, err := cluster.DialTLS(c.secure[0], config)
		if err != nil {
			return err
		}
		defer client.Close()
		_, err = client.Do("DBSIZE")
		return err
	})
	slots, err := c.dial(t, 0, config).Do("CLUSTER", "SLOTS")
	if err != nil {
		t.Fatal(err)
	}
	master := slots.Elems[0].Elems[2]
	if got := fmt.Sprintf("%s:%d", master.Elems[0].Str, master.Elems[1].Int); got != c.secure[0] {
		t.Errorf("CLUSTER SLOTS names %s, want %s", got, c.secure[0])
	}
	n.Process().AwaitOutput(t, "redis-cli --tls")
}

// waitForMaster waits until n knows the current leader, and returns it. It uses INFO because a
// SENTINEL command would also make n publish its pending events.
func waitForMaster(t *testing.T, c *cluster.Cluster, n *cluster.Node) (master *cluster.Node) {
	t.Helper()
	cluster.Poll(t, cluster.LeaderWithin, n.Name+" to know the leader", func() error {
		master = c.Leader(t)
		want, err := master.Raft(1)
		if err != nil {
			return err
		}
		if got, err := n.Raft(1); err != nil || want.Role != "leader" || got.Leader != want.Leader {
			return fmt.Errorf("%s: %+v %v, %s: %+v", n.Name, got, err, master.Name, want)
		}
		return nil
	})
	return master
}

func TestABadRenewalIsReportedAndOutlastsAFailover(t *testing.T) {
	slow(t)
	t.Parallel()
	c := startTLS(t, 3, "--tls-cluster", "yes")
	leader := c.Leader(t)
	follower := c.Others(leader)[0]
	c.ca.Renew(t, c.own, time.Now().Add(-time.Minute))
	awaitStatusPart(t, follower, "has a problem with its certificate: the changed TLS files are not in use: tls-cert-file expired at")
	leader.Kill(t)
	requireReply(t, follower.Dial(t), "OK", "SET", "k", "v")

	c.ca.Renew(t, c.own, nextHour())
	leader.Start(t)
	awaitStatusPart(t, follower, `"healthy"`)
}

// writeBundle stores the certificates of some CAs in one file.
func writeBundle(t *testing.T, path string, cas ...*cluster.CA) {
	t.Helper()
	var bundle []byte
	for _, ca := range cas {
		content, err := os.ReadFile(ca.File)
		if err != nil {
			t.Fatal(err)
		}
		bundle = append(bundle, content...)
	}
	if err := os.WriteFile(path, bundle, 0o600); err != nil {
		t.Fatal(err)
	}
}

// The node trusts the new CA itself, so only a new connection can tell it that the others do not.
func TestACertificateThatOnlyThePeersRefuse(t *testing.T) {
	slow(t)
	t.Parallel()
	c := startTLS(t, 3, "--tls-cluster", "yes")
	next, bundle := cluster.NewCA(t), filepath.Join(t.TempDir(), "bundle.pem")
	writeBundle(t, bundle, c.ca, next)
	early, renewed := c.Leader(t), next.Issue(t, nextHour())
	requireReply(t, early.Dial(t), "OK", "CONFIG", "SET", "tls-ca-cert-file", bundle, "tls-cert-file", renewed.File, "tls-key-file", renewed.KeyFile)
	restarted := c.Others(early)[0]
	restarted.Kill(t)
	restarted.Start(t)
	awaitStatusPart(t, early, "has a problem with its certificate: tls-cert-file is refused by the peers at")

	writeBundle(t, c.ca.File, c.ca, next)
	awaitStatusPart(t, early, `"healthy"`)
}

// A refused node replays no log, so it has an empty registry.
func TestANodeRestartsWithARefusedCertificate(t *testing.T) {
	slow(t)
	t.Parallel()
	c := startTLS(t, 3, "--tls-cluster", "yes")
	n := c.Nodes[0]
	n.Kill(t)
	next, bundle := cluster.NewCA(t), filepath.Join(t.TempDir(), "bundle.pem")
	writeBundle(t, bundle, c.ca, next)
	own := next.Issue(t, nextHour())
	n.Args = append(n.Args, "--tls-cert-file", own.File, "--tls-key-file", own.KeyFile, "--tls-ca-cert-file", bundle)
	n.Start(t)
	cluster.Poll(t, time.Minute, "the node to log the refusal", func() error {
		if !strings.Contains(n.Log(), "tls-cert-file is refused") {
			return errors.New("it has not")
		}
		return nil
	})
	awaitStatusPart(t, n, "tls-cert-file is refused by the peers at")

	c.ca.Renew(t, own, nextHour())
	awaitStatusPart(t, n, `"healthy"`)
}

func awaitStatusPart(t *testing.T, n *cluster.Node, part string) {
	t.Helper()
	client := n.Dial(t)
	cluster.Poll(t, time.Minute, part, func() error {
		if reply, err := client.Do("CLUSTER", "STATUS"); err != nil || !strings.Contains(reply.Str, part) {
			return fmt.Errorf("got %s (error: %v)", reply.Str, err)
		}
		return nil
	})
}
