// Package cluster runs coordd as real processes on the loopback for tests:
// it builds the binary, starts nodes, waits until they answer, kills, pauses
// and restarts them, asks them how they are, and leaves no process behind.
//
// A function that takes a T ends the test when it fails and must be
// called from the test's own goroutine; one that returns an error may be
// called from anywhere.
package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// Deadlines of the harness. They are far above what a healthy cluster needs,
// and only a failing test waits for them.
const (
	ReadyWithin  = 20 * time.Second      // a started node answers reads
	LeaderWithin = 20 * time.Second      // a new leader is known
	EqualWithin  = 30 * time.Second      // replicas have caught up
	StopWithin   = 10 * time.Second      // a node told to stop has ended
	PollEvery    = 20 * time.Millisecond // how often a condition is looked at
)

// Build compiles cmd/coordd of the module at root into dir and returns the
// binary's path. With COORDD_RACE=1 in the environment the server is built
// with the race detector. flags are further build flags.
func Build(root, dir string, flags ...string) (string, error) {
	if os.Getenv("COORDD_RACE") == "1" {
		flags = append([]string{"-race"}, flags...)
	}
	binary := filepath.Join(dir, "coordd")
	return binary, BuildProgram(root, "./cmd/coordd", binary, flags...)
}

// BuildProgram compiles a main package of the module at root to the absolute path binary.
//
// Unlike go build, go run keeps the executable in Go's build cache, keyed by source and
// flags. So all test packages share one link step, and none gets a stale binary.
func BuildProgram(root, program, binary string, flags ...string) error {
	// With another profile than the test has, it would compile all packages a second time.
	if testing.Testing() && !strings.Contains(os.Getenv("GOFLAGS"), "-pgo=") {
		flags = append([]string{"-pgo=off"}, flags...)
	}
	cmd := exec.Command("go", slices.Concat([]string{"run", "-exec", "cp"}, flags, []string{program, binary})...)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building %s: %w\n%s", program, err, out)
	}
	return nil
}

// IsReleaseRun reports whether the slow tests of make test-release should run.
func IsReleaseRun() bool { return os.Getenv("COORDD_RELEASE") == "1" }

// ReleaseOnly leaves a test to make test-release.
func ReleaseOnly(t testing.TB) {
	t.Helper()
	if !IsReleaseRun() {
		t.Skip("run make test-release")
	}
}

// Options say what cluster Start makes.
type Options struct {
	Binary string   // path of coordd, as Build returns it
	Nodes  int      // how many nodes; 1 is a plain server without --bootstrap-expect; 0 means 3
	Args   []string // further flags for every node, as "--snapshot-entries", "100"

	// Via gives the address where other nodes reach the peer port of a node, counted
	// from 0; nil for the port itself.
	Via func(node int, peerAddr string) string
	// Simulate, if not nil, gives a new node its Machine, addresses and directory.
	Simulate func(*Node)
}

// Cluster is some nodes that form one coordd cluster.
type Cluster struct {
	Nodes   []*Node
	options Options
}

// New lays out a cluster, folders and ports, and starts nothing. At the end of
// the test every node still running is killed.
func New(t T, o Options) *Cluster {
	t.Helper()
	if o.Nodes == 0 {
		o.Nodes = 3
	}
	c := &Cluster{options: o}
	for range o.Nodes {
		c.lay(t)
	}
	if o.Nodes > 1 {
		var peers []string
		for _, n := range c.Nodes {
			peers = append(peers, n.Reached)
		}
		for _, n := range c.Nodes {
			n.Args = append(n.Args, "--bootstrap-expect", fmt.Sprint(o.Nodes), "--join", strings.Join(peers, ","))
		}
	}
	return c
}

// Start makes a cluster and waits until every node of it answers.
func Start(t T, o Options) *Cluster {
	t.Helper()
	c := New(t, o)
	c.StartAll(t)
	return c
}

// Add lays out a further node that joins the running cluster when it is
// started: `serve --join` with the peer addresses of all present nodes.
func (c *Cluster) Add(t T) *Node {
	t.Helper()
	var peers []string
	for _, n := range c.Nodes {
		peers = append(peers, n.Reached)
	}
	n := c.lay(t)
	n.Args = append(n.Args, "--join", strings.Join(peers, ","))
	return n
}

func (c *Cluster) lay(t T) *Node {
	t.Helper()
	n := &Node{Name: fmt.Sprintf("node %d", len(c.Nodes)+1), Args: append([]string(nil), c.options.Args...), Binary: c.options.Binary}
	if c.options.Simulate != nil {
		c.options.Simulate(n)
	} else {
		port := FreePorts(t, 1)
		n.Addr, n.PeerAddr = fmt.Sprintf("127.0.0.1:%d", port), fmt.Sprintf("127.0.0.1:%d", port+PeerOffset)
		n.Dir = filepath.Join(t.TempDir(), fmt.Sprintf("n%d", len(c.Nodes)+1))
	}
	n.Reached = n.PeerAddr
	if c.options.Via != nil {
		n.Reached = c.options.Via(len(c.Nodes), n.PeerAddr)
		n.Args = append(n.Args, "--peer-advertise", n.Reached)
	}
	c.Nodes = append(c.Nodes, n)
	return n
}

// StartAll starts every node that does not run, all at once, and waits until
// each answers.
func (c *Cluster) StartAll(t T) {
	t.Helper()
	for _, n := range c.Nodes {
		if !n.Running() {
			n.Start(t)
		}
	}
	for _, n := range c.Nodes {
		n.WaitReady(t)
	}
}

// KillAll ends every node with SIGKILL, as one loss of power would.
func (c *Cluster) KillAll(t T) {
	t.Helper()
	for _, n := range c.Nodes {
		n.machine().Interrupt()
	}
	for _, n := range c.Nodes {
		n.Kill(t)
	}
}

// Leader waits until exactly one of the nodes that run (and are not paused)
// says that it leads, and returns it.
func (c *Cluster) Leader(t T) *Node {
	t.Helper()
	var answering []*Node
	for _, n := range c.Nodes {
		if n.Running() && !n.Paused() {
			answering = append(answering, n)
		}
	}
	return LeaderOf(t, answering)
}

// LeaderOf waits until exactly one of some nodes says that it leads.
func LeaderOf(t T, nodes []*Node) *Node {
	t.Helper()
	var leader *Node
	Poll(t, LeaderWithin, "one leader", func() error {
		var leaders []*Node
		var said []string
		for _, n := range nodes {
			role, err := n.Role()
			said = append(said, fmt.Sprintf("%s: %q %v", n.Name, role, err))
			if err == nil && role == "master" {
				leaders = append(leaders, n)
			}
		}
		if len(leaders) != 1 {
			return fmt.Errorf("%d leaders: %s", len(leaders), strings.Join(said, "; "))
		}
		leader = leaders[0]
		return nil
	})
	return leader
}

// MakeLeader transfers the leadership of a three-node cluster with one data group to n.
func (c *Cluster) MakeLeader(t T, n *Node) {
	t.Helper()
	Poll(t, LeaderWithin, n.Name+" to lead", func() error {
		leader := c.Leader(t)
		if leader == n {
			return nil
		}
		// A failover picks the follower with the longest log, so let the other one fall behind.
		for _, other := range c.Others(leader) {
			if other != n {
				other.Pause(t)
				defer other.Resume(t)
			}
		}
		leader.Do(t, "DEL", "make-leader")
		reply, err := leader.Try("SENTINEL", "FAILOVER", "mymaster")
		return fmt.Errorf("SENTINEL FAILOVER: %q, %v", reply.Str, err)
	})
}

// Others lists the nodes apart from n.
func (c *Cluster) Others(n *Node) []*Node {
	var others []*Node
	for _, o := range c.Nodes {
		if o != n {
			others = append(others, o)
		}
	}
	return others
}

// stoodStill is longer than anything that is polled takes: who looks again only
// after that was not let run meanwhile, and neither were the servers.
const stoodStill = OpTimeout + 10*time.Second

// Poll calls f until it returns nil, and ends the test with f's last error
// when it has not within limit. Time in which the machine stood still does not count.
func Poll(t T, limit time.Duration, what string, f func() error) {
	t.Helper()
	last := time.Now()
	deadline := last.Add(limit)
	for {
		err := f()
		if err == nil {
			return
		}
		now := time.Now()
		if step := now.Sub(last); step > stoodStill {
			deadline = deadline.Add(step)
		}
		if last = now; now.After(deadline) {
			t.Fatalf("waited %v for %s: %v", limit, what, err)
		}
		time.Sleep(PollEvery)
	}
}
