package integration

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// The message of a change of master names, to each client, a place that it can
// dial.
func TestSwitchMasterNamesTheRightPort(t *testing.T) {
	t.Parallel()
	c := rig.StartTLS(t, 3)
	leader := c.Leader(t)
	watcher := 0
	for c.Nodes[watcher] == leader {
		watcher++
	}
	waitForMaster(t, c.Cluster, c.Nodes[watcher])
	secure, plain := c.Dial(t, watcher, c.CA.Client(t, c.Own)), c.Nodes[watcher].Dial(t)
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
		for client, addr := range map[*cluster.Client]string{secure: c.Secure[i], plain: n.Addr} {
			message, err := client.Receive()
			want := strings.Replace(addr, ":", " ", 1)
			if err != nil || len(message.Elems) != 3 || !strings.HasSuffix(message.Elems[2].Str, " "+want) {
				t.Errorf("%+v, %v: want the master at %s", message, err, want)
			}
		}
	}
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
	c := rig.StartTLS(t, 1)
	good := c.Dial(t, 0, c.CA.Client(t, c.Own))
	rig.RequireReply(t, good, "PONG", "PING")
	otherCA := cluster.NewCA(t)
	for what, config := range map[string]*tls.Config{
		"no certificate":                 c.CA.Client(t),
		"a certificate of another CA":    c.CA.Client(t, otherCA.Issue(t, rig.NextHour())),
		"an expired certificate":         c.CA.Client(t, c.CA.Issue(t, time.Now().Add(-time.Minute))),
		"a certificate for other things": c.CA.Client(t, c.CA.Issue(t, rig.NextHour(), x509.ExtKeyUsageCodeSigning)),
	} {
		requireTurnedAway(t, what, c.Secure[0], config)
	}
	if _, err := cluster.DialTLS(c.Secure[0], otherCA.Client(t, c.Own)); err == nil {
		t.Error("a client that believes another CA is content")
	}
	if _, err := cluster.Do(c.Secure[0], "PING"); err == nil {
		t.Error("plain speech where TLS is spoken is answered")
	}
	if _, err := cluster.DialTLS(c.Nodes[0].Addr, c.CA.Client(t, c.Own)); err == nil {
		t.Error("TLS where plain speech is served is answered")
	}
	rig.RequireReply(t, good, "PONG", "PING")
	c.Nodes[0].Do(t, "PING")

	// The same node, when it has been told to ask less.
	c.Nodes[0].Do(t, "CONFIG", "SET", "tls-auth-clients", "optional")
	rig.RequireReply(t, c.Dial(t, 0, c.CA.Client(t)), "PONG", "PING")
	requireTurnedAway(t, "optional: a certificate of another CA", c.Secure[0], c.CA.Client(t, otherCA.Issue(t, rig.NextHour())))
	c.Nodes[0].Do(t, "CONFIG", "SET", "tls-auth-clients", "no", "tls-protocols", "TLSv1.3")
	rig.RequireReply(t, c.Dial(t, 0, c.CA.Client(t)), "PONG", "PING")
	old := c.CA.Client(t)
	old.MaxVersion = tls.VersionTLS12
	requireTurnedAway(t, "an older version", c.Secure[0], old)
	c.Nodes[0].Do(t, "CONFIG", "SET", "tls-auth-clients", "yes")
	requireTurnedAway(t, "no certificate, asked for again", c.Secure[0], c.CA.Client(t))
}

// A new certificate is taken up without a restart, by CONFIG SET at once and by
// itself before long; open connections stay. What is no certificate is not.
func TestTLSReload(t *testing.T) {
	t.Parallel()
	c := rig.StartTLS(t, 1)
	n := c.Nodes[0]
	config := c.CA.Client(t, c.Own)
	before := c.Dial(t, 0, config)
	first := before.ShownBy().SerialNumber

	c.CA.Renew(t, c.Own, rig.NextHour())
	n.Do(t, "CONFIG", "SET", "tls-cert-file", c.Own.File)
	second := c.Dial(t, 0, config).ShownBy().SerialNumber
	if second.Cmp(first) == 0 {
		t.Error("CONFIG SET of the same name did not read the file again")
	}
	other := c.CA.Issue(t, rig.NextHour())
	n.Do(t, "CONFIG", "SET", "tls-cert-file", other.File, "tls-key-file", other.KeyFile)
	third := c.Dial(t, 0, config).ShownBy().SerialNumber
	if third.Cmp(second) == 0 {
		t.Error("CONFIG SET of another name changed nothing")
	}
	c.CA.Renew(t, other, rig.NextHour())
	cluster.Poll(t, cluster.ReadyWithin, "a changed file to be noticed", func() error {
		if c.Dial(t, 0, config).ShownBy().SerialNumber.Cmp(third) == 0 {
			return errors.New("the old certificate is shown")
		}
		return nil
	})

	if err := os.WriteFile(other.File, []byte("no certificate"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"tls-cert-file", other.File}, {"tls-ca-cert-file", ""}, {"tls-ca-cert-file", "/nowhere"}, {"tls-key-file", c.CA.File}} {
		reply, err := cluster.Do(n.Addr, append([]string{"CONFIG", "SET"}, args...)...)
		want := "ERR CONFIG SET failed (possibly related to argument '" + args[0] + "') - Unable to update TLS configuration. Check server logs."
		if err != nil || reply.Str != want {
			t.Errorf("CONFIG SET %v: %q, %v", args, reply.Str, err)
		}
	}
	n.Process().AwaitOutput(t, "cannot be used, keeping the current certificates")
	rig.RequireReply(t, c.Dial(t, 0, config), "PONG", "PING")
	rig.RequireReply(t, before, "PONG", "PING")
}

// A client that goes while it waits is noticed over TLS, too: nothing is taken
// for it.
func TestTLSClientGoesWhileItWaits(t *testing.T) {
	t.Parallel()
	c := rig.StartTLS(t, 1)
	n := c.Nodes[0]
	waiting := c.Dial(t, 0, c.CA.Client(t, c.Own))
	rig.RequireReply(t, waiting, "OK", "CLIENT", "SETNAME", "waiting")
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
	c := rig.NewTLS(t, 1)
	n := c.Nodes[0]
	n.Args = append(n.Args, "--addr", "127.0.0.1:0")
	n.Start(t)
	config := c.CA.Client(t, c.Own)
	cluster.Poll(t, cluster.ReadyWithin, "the node to answer", func() error {
		client, err := cluster.DialTLS(c.Secure[0], config)
		if err != nil {
			return err
		}
		defer client.Close()
		_, err = client.Do("DBSIZE")
		return err
	})
	slots, err := c.Dial(t, 0, config).Do("CLUSTER", "SLOTS")
	if err != nil {
		t.Fatal(err)
	}
	master := slots.Elems[0].Elems[2]
	if got := fmt.Sprintf("%s:%d", master.Elems[0].Str, master.Elems[1].Int); got != c.Secure[0] {
		t.Errorf("CLUSTER SLOTS names %s, want %s", got, c.Secure[0])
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
	short.Skip(t)
	t.Parallel()
	c := rig.StartTLS(t, 3, "--tls-cluster", "yes")
	leader := c.Leader(t)
	follower := c.Others(leader)[0]
	c.CA.Renew(t, c.Own, time.Now().Add(-time.Minute))
	awaitStatusPart(t, follower, "has a problem with its certificate: the changed TLS files are not in use: tls-cert-file expired at")
	leader.Kill(t)
	rig.RequireReply(t, follower.Dial(t), "OK", "SET", "k", "v")

	c.CA.Renew(t, c.Own, rig.NextHour())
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
	short.Skip(t)
	t.Parallel()
	c := rig.StartTLS(t, 3, "--tls-cluster", "yes")
	next, bundle := cluster.NewCA(t), filepath.Join(t.TempDir(), "bundle.pem")
	writeBundle(t, bundle, c.CA, next)
	early, renewed := c.Leader(t), next.Issue(t, rig.NextHour())
	rig.RequireReply(t, early.Dial(t), "OK", "CONFIG", "SET", "tls-ca-cert-file", bundle, "tls-cert-file", renewed.File, "tls-key-file", renewed.KeyFile)
	restarted := c.Others(early)[0]
	restarted.Kill(t)
	restarted.Start(t)
	awaitStatusPart(t, early, "has a problem with its certificate: tls-cert-file is refused by the peers at")

	writeBundle(t, c.CA.File, c.CA, next)
	awaitStatusPart(t, early, `"healthy"`)
}

// A refused node replays no log, so it has an empty registry.
func TestANodeRestartsWithARefusedCertificate(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := rig.StartTLS(t, 3, "--tls-cluster", "yes")
	n := c.Nodes[0]
	n.Kill(t)
	next, bundle := cluster.NewCA(t), filepath.Join(t.TempDir(), "bundle.pem")
	writeBundle(t, bundle, c.CA, next)
	own := next.Issue(t, rig.NextHour())
	n.Args = append(n.Args, "--tls-cert-file", own.File, "--tls-key-file", own.KeyFile, "--tls-ca-cert-file", bundle)
	n.Start(t)
	cluster.Poll(t, time.Minute, "the node to log the refusal", func() error {
		if !strings.Contains(n.Log(), "tls-cert-file is refused") {
			return errors.New("it has not")
		}
		return nil
	})
	awaitStatusPart(t, n, "tls-cert-file is refused by the peers at")

	c.CA.Renew(t, own, rig.NextHour())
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
