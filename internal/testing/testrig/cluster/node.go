package cluster

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"coordd/resp"
)

// Node is one coordd process with its ports and its folder. It can be ended
// and started again as often as a test likes; the folder stays.
type Node struct {
	Name     string
	Addr     string   // host:port of clients
	PeerAddr string   // host:port of peers
	Reached  string   // where other nodes reach it: PeerAddr, unless something stands in between
	Dir      string   // data folder
	Args     []string // flags beside --addr and --dir
	Env      []string // variables of the process, beside those of the test
	Binary   string   // path of coordd; what the next Start runs
	Machine  Machine  // nil for a real process

	proc   *Process
	pid    atomic.Int64
	paused bool
}

// Start runs the process and does not wait until it answers.
func (n *Node) Start(t T) {
	t.Helper()
	if n.Running() {
		t.Fatalf("%s runs already", n.Name)
	}
	n.machine().Start(t, n.Args)
	n.paused = false
}

func (n *Node) logFile() string { return n.Dir + ".log" }

// Log is all that the node has printed, over all its lives.
func (n *Node) Log() string { return n.machine().Log() }

// PID is the id of the node's present or last process, 0 before the first. Anybody
// may ask at any time.
func (n *Node) PID() int { return int(n.pid.Load()) }

// Process is the node's present or last process.
func (n *Node) Process() *Process { return n.proc }

// Paused tells whether Pause has stopped the process.
func (n *Node) Paused() bool { return n.paused }

// Running tells whether the process lives, paused or not.
func (n *Node) Running() bool { return n.machine().Running() }

// WaitReady waits until the node answers a linearizable read, which it can
// only when a leader is known and its own state has caught up.
func (n *Node) WaitReady(t T) {
	t.Helper()
	ready := false
	defer func() {
		if !ready && n.Running() {
			n.EndWithGoroutines(StopWithin)
		}
	}()
	Poll(t, ReadyWithin, n.Name+" to answer", func() error {
		if !n.Running() {
			t.Fatalf("%s ended while it was waited for:\n%s", n.Name, n.Log())
		}
		reply, err := n.Try("DBSIZE")
		if err == nil && reply.Kind != resp.IntKind {
			err = fmt.Errorf("DBSIZE answered %q", reply.Str)
		}
		return err
	})
	ready = true
}

// Kill ends the process with SIGKILL and waits until it is gone.
func (n *Node) Kill(t T) {
	t.Helper()
	n.machine().Kill()
	n.paused = false
}

// Stop ends the process with SIGTERM, and fails the test when it does not
// leave by itself with exit code 0.
func (n *Node) Stop(t T) {
	t.Helper()
	n.StopIn(t, StopWithin)
}

// StopIn is Stop for a node that may need another time. One that does not end tells in
// its log what it waits for.
func (n *Node) StopIn(t T, within time.Duration) {
	t.Helper()
	if err := n.machine().Stop(within); err != nil {
		t.Fatalf("%s after SIGTERM: %v", n.Name, err)
	}
}

// EndWithGoroutines ends a node that does not do what it should. Its log then tells what
// each goroutine was at.
func (n *Node) EndWithGoroutines(within time.Duration) {
	if n.proc != nil {
		_ = n.proc.Signal(syscall.SIGQUIT)
		_, _ = n.proc.ExitCode(within)
	}
}

// Restart kills the process and starts it again on the same folder.
func (n *Node) Restart(t T) {
	t.Helper()
	n.Kill(t)
	n.Start(t)
	n.WaitReady(t)
}

// Pause stops the process with SIGSTOP: it holds its ports and connections,
// and does nothing.
func (n *Node) Pause(t T) {
	t.Helper()
	n.setPaused(t, true)
}

// Resume lets a paused process go on.
func (n *Node) Resume(t T) {
	t.Helper()
	n.setPaused(t, false)
}

func (n *Node) setPaused(t T, paused bool) {
	t.Helper()
	if err := n.machine().SetPaused(paused); err != nil {
		t.Fatal(err)
	}
	n.paused = paused
}

// Connect is Dial for any goroutine. The caller closes the connection.
func (n *Node) Connect() (*Client, error) { return n.machine().Dial(n.Addr) }

// Try is Do for any goroutine. It returns error replies.
func (n *Node) Try(args ...string) (resp.Reply, error) {
	c, err := n.Connect()
	if err != nil {
		return resp.Reply{}, err
	}
	defer c.Close()
	return c.Do(args...)
}

// Dial connects to the node, and closes the connection with the test.
func (n *Node) Dial(t T) *Client {
	t.Helper()
	c, err := n.Connect()
	if err != nil {
		t.Fatalf("%s: %v", n.Name, err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// Do sends one command over a connection of its own and returns a reply that
// is no error.
func (n *Node) Do(t T, args ...string) resp.Reply {
	t.Helper()
	reply, err := n.Try(args...)
	if err == nil && reply.IsError() {
		err = errors.New(reply.Str)
	}
	if err != nil {
		t.Fatalf("%s: %s: %v", n.Name, strings.Join(args, " "), err)
	}
	return reply
}
