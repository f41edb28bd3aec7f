package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/resp"
	"coordd/server"
	"coordd/server/standalone"
)

// serving is a coordd serve in this process.
type serving struct {
	addr           string
	stdout, stderr tape
	stop           func()
}

// startServe runs a node until the test ends, or stop is called.
func startServe(t *testing.T, args ...string) *serving {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	s := &serving{addr: args[slices.Index(args, "--addr")+1]}
	ended := make(chan error, 1)
	go func() { ended <- run(ctx, args, &s.stdout, &s.stderr) }()
	s.stop = func() {
		t.Helper()
		if ctx.Err() != nil {
			return
		}
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("serve: %v", err)
		}
		if t.Failed() {
			t.Logf("stderr of %s:\n%s", s.addr, s.stderr.String())
		}
	}
	t.Cleanup(s.stop)
	return s
}

// do sends one command on a new connection.
func (s *serving) do(t *testing.T, args ...string) resp.Reply {
	t.Helper()
	c, err := resp.Dial(t.Context(), s.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	reply, err := c.Do(args...)
	if err != nil {
		t.Fatal(err)
	}
	return reply
}

// founders are the command lines of three nodes that found a cluster together.
func founders(t *testing.T) (args [3][]string, peers [3]string) {
	t.Helper()
	o := localOptions{nodes: 3, port: freePort(t, 3), dir: t.TempDir()}
	for i, n := range o.layout() {
		peers[i] = n.peerAddr
		args[i] = []string{"--addr", n.clientAddr, "--peer-addr", n.peerAddr, "--dir", n.dir, "--bootstrap-expect", "3"}
	}
	for i := range args {
		args[i] = append(args[i], "--join", strings.Join(peers[:], ","))
	}
	return args, peers
}

// A node that waits for others says for how many, and which addresses do not help and why;
// its clients are refused meanwhile.
func TestWaitingIsTold(t *testing.T) {
	short.Skip(t)
	args, peers := founders(t)
	for i := range 2 {
		secret := writeFile(t, "secret", fmt.Sprintf("secret number %d of this test", i))
		args[i] = append(args[i], "--cluster-secret-file", secret)
	}
	first := startServe(t, args[0]...)
	startServe(t, args[1]...)
	for _, want := range []string{
		"waiting for 2 more of 3 nodes to bootstrap the cluster", peers[1] + ": peer authentication failed", peers[2] + ": connect: connection refused",
	} {
		testwait.Until(t, want, func() bool { return strings.Contains(first.stderr.String(), want) })
	}
	conn, err := net.DialTimeout("tcp", first.addr, time.Second)
	if !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a client gets %v, %v", conn, err)
	}
}

// The first node that is back after an outage has no majority to tell it what the log
// says of the others, and does not pass for the whole cluster.
func TestNodesAfterAnOutage(t *testing.T) {
	args, peers := founders(t)
	var nodes []*serving
	for i := range args {
		nodes = append(nodes, startServe(t, args[i]...))
	}
	// Group 0 must have served: a node that stops during its first election waits for a majority at its next start.
	members := filepath.Join(args[0][slices.Index(args[0], "--dir")+1], "members.json")
	testwait.Until(t, "the first node has saved the members", func() bool {
		saved, _ := os.ReadFile(members) // missing at first
		return strings.Contains(string(saved), peers[1]) && strings.Contains(string(saved), peers[2])
	})
	for _, n := range nodes {
		n.stop()
	}
	first := startServe(t, args[0]...)
	requireListed(t, first, peers[1:], "")
	testwait.Until(t, "the peers may have failed", func() bool {
		return strings.Count(first.do(t, "CLUSTER", "NODES").Str, ",fail? ") == len(peers[1:])
	})

	first.stop()
	if err := os.Remove(members); err != nil { // as if it had stopped before saving the others' client addresses
		t.Fatal(err)
	}
	requireListed(t, startServe(t, args[0]...), peers[1:], "slave,fail? ")
}

// requireListed requires that a node's first reply to CLUSTER NODES has each peer, followed by flags.
func requireListed(t *testing.T, n *serving, peers []string, flags string) {
	t.Helper()
	testwait.Until(t, "it serves again", func() bool { return strings.Contains(n.stdout.String(), "next: ") })
	page := n.do(t, "CLUSTER", "NODES").Str
	for _, addr := range peers {
		_, port, _ := net.SplitHostPort(addr)
		if want := "@" + port + " " + flags; !strings.Contains(page, want) {
			t.Errorf("it does not list %q:\n%s", want, page)
		}
	}
}

// What a node says is next is true: who comes from elsewhere is let in.
func TestWhatIsNext(t *testing.T) {
	password := writeFile(t, "password", "of the clients")
	for _, c := range []struct{ args, want string }{
		{"--advertise 127.0.0.1:7001", "next: redis-cli -h 127.0.0.1 -p 7001 SET greeting hello\n"},
		{"--advertise localhost:7001", "next: redis-cli -h localhost -p 7001 SET greeting hello\n"},
		{"--advertise 192.0.2.2:7001 --protected-mode no", "next: redis-cli -h 192.0.2.2 -p 7001 SET greeting hello\n"},
		{"--advertise 192.0.2.2:7001 --requirepass-file " + password, "next: redis-cli --askpass -h 192.0.2.2 -p 7001 SET greeting hello\n"},
		{"--advertise 192.0.2.2:7001", "next: set a client password (requirepass-file) or --protected-mode no: " +
			"until then only loopback clients are accepted\n"},
	} {
		port := freePort(t, 1)
		args := []string{
			"--addr", fmt.Sprintf("127.0.0.1:%d", port), "--peer-addr", fmt.Sprintf("127.0.0.1:%d", port+standalone.PeerPortOffset),
			"--peer-advertise", fmt.Sprintf("127.0.0.1:%d", port+standalone.PeerPortOffset), "--dir", filepath.Join(t.TempDir(), "data"),
		}
		n := startServe(t, append(args, strings.Fields(c.args)...)...)
		testwait.Until(t, "what is next", func() bool { return strings.Contains(n.stdout.String(), "next: ") })
		if _, next, _ := strings.Cut(n.stdout.String(), "next: "); "next: "+next != c.want {
			t.Errorf("%s: it says\n%s, want\n%s", c.args, "next: "+next, c.want)
		}
		n.stop()
	}
}

// An embedded node and coordd serve can each join the other.
func TestEmbeddedAndStandaloneNodes(t *testing.T) {
	port := freePort(t, 2)
	addr := func(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
	startServe(t, "--addr", addr(port), "--dir", t.TempDir())
	embedded, err := server.Start(t.Context(), server.Config{
		Dir: t.TempDir(), Addr: addr(0), Join: []string{addr(port + standalone.PeerPortOffset)},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer embedded.Close()
	last := startServe(t, "--addr", addr(port+1), "--dir", t.TempDir(), "--join", embedded.PeerAddr())
	testwait.Until(t, "the third node", func() bool { return strings.Contains(last.stdout.String(), "next: ") })
	for i, addr := range []string{addr(port), embedded.Addr(), last.addr} {
		db := redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: time.Minute})
		if got, err := db.Incr(t.Context(), "k").Result(); got != int64(i+1) {
			t.Errorf("INCR at %s: %d, %v", addr, got, err)
		}
		db.Close()
	}
}
