package integration

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// writeSecret makes a file with secrets, one a line.
func writeSecret(t *testing.T, secrets ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(path, []byte(strings.Join(secrets, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

const (
	firstSecret  = "the first secret of this cluster"
	secondSecret = "the second secret of this cluster"
)

// requireKeptOut starts a node that must not get into a cluster: its own log
// must say one thing, and that of a member another.
func requireKeptOut(t *testing.T, c *cluster.Cluster, stranger *cluster.Node, says, memberSays string) {
	t.Helper()
	stranger.Start(t)
	told := func(n *cluster.Node) int { return strings.Count(n.Log(), memberSays) }
	cluster.Poll(t, cluster.ReadyWithin, "both sides to say why", func() error {
		if !strings.Contains(stranger.Log(), says) {
			return errors.New(stranger.Log())
		}
		for _, n := range c.Nodes {
			if n != stranger && told(n) > 0 {
				return nil
			}
		}
		return fmt.Errorf("no member has said %q", memberSays)
	})
	if strings.Contains(stranger.Log(), "next: redis-cli") {
		t.Error("it serves clients")
	}
	for _, n := range c.Nodes {
		if n == stranger {
			continue
		}
		if page := n.Do(t, "CLUSTER", "NODES").Str; strings.Contains(page, stranger.PeerAddr) {
			t.Errorf("%s knows it:\n%s", n.Name, page)
		}
	}
	stranger.Kill(t)
	// A retry each second at the most, and a line in 10 s: that is no flood.
	if lines := strings.Count(stranger.Log(), "\n"); lines > 10 {
		t.Errorf("it has printed %d lines:\n%s", lines, stranger.Log())
	}
	c.Nodes = c.Nodes[:len(c.Nodes)-1]
}

// Nodes that share a secret are a cluster; a node with another secret or with
// none stays outside, and a stranger on the peer port hears an alert at most.
func TestClusterSecret(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Args: []string{"--cluster-secret-file", writeSecret(t, firstSecret)}})
	rig.WaitKnown(t, c, 1)
	c.Nodes[0].Do(t, "SET", "k", "v")

	wrong := c.Add(t)
	wrong.Args = append(wrong.Args, "--cluster-secret-file", writeSecret(t, secondSecret))
	requireKeptOut(t, c, wrong, "not signed with this cluster's secret", "rejected this node's certificate")
	none := c.Add(t)
	none.Args = []string{"--join", c.Nodes[0].PeerAddr}
	requireKeptOut(t, c, none, "without a cluster secret", "did not authenticate")

	for _, text := range []string{"coordd\x00\x01C\x00\x00\x00\x00\x00\x00", "*1\r\n$4\r\nPING\r\n", "GET / HTTP/1.0\r\n\r\n"} {
		conn, err := net.Dial("tcp", c.Nodes[0].PeerAddr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := io.WriteString(conn, text); err != nil {
			t.Fatal(err)
		}
		if err := conn.SetReadDeadline(time.Now().Add(refusedWithin)); err != nil {
			t.Fatal(err)
		}
		if said, err := io.ReadAll(conn); len(said) > 7 || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%q was answered with %q, %v", text, said, err)
		}
	}
	right := c.Add(t)
	right.Start(t)
	right.WaitReady(t)
	if got := right.Do(t, "GET", "k"); got.Str != "v" {
		t.Errorf("a node with the right secret says %q", got.Str)
	}
	c.RequireEqual(t, 1)
	for _, n := range c.Nodes {
		line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", n.Process().PID()))
		page := n.Do(t, "CONFIG", "GET", "*")
		if err != nil || strings.Contains(string(line), firstSecret) || strings.Contains(n.Log(), firstSecret) || strings.Contains(fmt.Sprint(page), firstSecret) {
			t.Errorf("%s shows the secret, %v", n.Name, err)
		}
	}
}

// The secret is replaced while the cluster runs: node by node, and no client of
// the others sees an error.
func TestClusterSecretIsReplaced(t *testing.T) {
	cluster.ReleaseOnly(t)
	t.Parallel()
	file := writeSecret(t, firstSecret)
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Args: []string{"--cluster-secret-file", file}})
	for step, secrets := range [][]string{{firstSecret, secondSecret}, {secondSecret, firstSecret}, {secondSecret}} {
		if err := os.WriteFile(file, []byte(strings.Join(secrets, "\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		for i, n := range c.Nodes {
			n.Stop(t)
			other := c.Nodes[(i+1)%len(c.Nodes)]
			other.Do(t, "INCR", "n")
			n.Start(t)
			n.WaitReady(t)
			if got := n.Do(t, "GET", "n"); got.Str != fmt.Sprint(3*step+i+1) {
				t.Fatalf("step %d: %s says %q", step, n.Name, got.Str)
			}
		}
	}
	c.RequireEqual(t, 1)
	late := c.Add(t)
	late.Args = append(late.Args, "--cluster-secret-file", writeSecret(t, firstSecret))
	requireKeptOut(t, c, late, "not signed with this cluster's secret", "rejected this node's certificate")
}

// With tls-cluster nodes prove themselves by their certificates. One of another
// CA, and one that is for clients alone, are none of them.
func TestTLSCluster(t *testing.T) {
	t.Parallel()
	c := rig.NewTLS(t, 3, "--tls-cluster", "yes")
	c.StartAll(t)
	rig.WaitKnown(t, c.Cluster, 1)
	c.Nodes[0].Do(t, "SET", "k", "v")
	for what, cert := range map[string]cluster.Certificate{
		"of another CA": cluster.NewCA(t).Issue(t, rig.NextHour()),
		"for clients":   c.CA.Issue(t, rig.NextHour(), x509.ExtKeyUsageClientAuth),
		"expired":       c.CA.Issue(t, time.Now().Add(-time.Minute)),
	} {
		t.Run(what, func(t *testing.T) {
			stranger := c.Add(t)
			stranger.Args = append(stranger.Args, "--tls-cert-file", cert.File, "--tls-key-file", cert.KeyFile)
			requireKeptOut(t, c.Cluster, stranger, "rejected this node's certificate", "a connection to the peer port was refused")
		})
	}
	// New certificates are taken up between nodes, too.
	c.CA.Renew(t, c.Own, rig.NextHour())
	c.Nodes[1].Restart(t)
	if got := c.Nodes[1].Do(t, "GET", "k"); got.Str != "v" {
		t.Errorf("it says %q", got.Str)
	}
	c.RequireEqual(t, 1)
}
