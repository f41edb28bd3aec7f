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
	Args     []string // flags beside --addr, --peer-addr and --dir
	Env      []string // variables of the process, beside those of the test
	Binary   string   // path of coordd; what the next Start runs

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
	args := append([]string{"serve", "--addr", n.Addr, "--peer-addr", n.PeerAddr, "--dir", n.Dir}, n.Args...)
	p, err := spawn(Spec{Name: n.Name, Path: n.Binary, Args: args, Env: n.Env}, n.logFile())
	if err != nil {
		t.Fatalf("start %s: %v", n.Name, err)
	}
	if n.proc == nil {
		t.Cleanup(func() {
			n.proc.Kill()
			report(t, n.Name+" ("+n.Addr+")", n.logFile())
		})
	}
	n.pid.Store(int64(p.PID()))
	n.proc, n.paused = p, false
}

func (n *Node) logFile() string { return n.Dir + ".log" }

// Log is all that the node has printed, over all its lives.
func (n *Node) Log() string {
	if n.proc == nil {
		return ""
	}
	return n.proc.Output()
}

// PID is the id of the node's present or last process, 0 before the first. Anybody
// may ask at any time.
func (n *Node) PID() int { return int(n.pid.Load()) }

// Process is the node's present or last process.
func (n *Node) Process() *Process { return n.proc }

// Paused tells whether Pause has stopped the process.
func (n *Node) Paused() bool { return n.paused }

// Running tells whether the process lives, paused or not.
func (n *Node) Running() bool { return n.proc != nil && n.proc.Running() }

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
		reply, err := Do(n.Addr, "DBSIZE")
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
	n.proc.Kill()
	n.paused = false
}

func (n *Node) signalKill() { n.proc.killGroup() }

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
	if err := n.proc.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	code, err := n.proc.ExitCode(within)
	switch {
	case err != nil:
		n.EndWithGoroutines(within)
		t.Fatalf("%s after SIGTERM: %v", n.Name, err)
	case code == -1 && n.proc.Silent(): // it had not come so far that it could heed a signal
	case code != 0:
		t.Fatalf("%s after SIGTERM: exit code %d", n.Name, code)
	}
}

// EndWithGoroutines ends a node that does not do what it should. Its log then tells what
// each goroutine was at.
func (n *Node) EndWithGoroutines(within time.Duration) {
	_ = n.proc.Signal(syscall.SIGQUIT)
	_, _ = n.proc.ExitCode(within)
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
	if err := n.proc.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	n.paused = true
}

// Resume lets a paused process go on.
func (n *Node) Resume(t T) {
	t.Helper()
	if err := n.proc.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	n.paused = false
}

// Dial connects to the node, and closes the connection with the test.
func (n *Node) Dial(t T) *Client {
	t.Helper()
	c, err := Dial(n.Addr)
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
	reply, err := Do(n.Addr, args...)
	if err == nil && reply.IsError() {
		err = errors.New(reply.Str)
	}
	if err != nil {
		t.Fatalf("%s: %s: %v", n.Name, strings.Join(args, " "), err)
	}
	return reply
}
