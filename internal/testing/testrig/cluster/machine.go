package cluster

import (
	"fmt"
	"slices"
	"syscall"
	"time"
)

// A Machine runs the process of a Node: a real one, or one of package sim.
type Machine interface {
	Start(t T, flags []string)
	Running() bool
	Log() string
	Dial(addr string) (*Client, error)
	SetPaused(bool) error
	// Stop is SIGTERM. It fails unless the process exits with status 0 in time.
	Stop(within time.Duration) error
	// Interrupt keeps the process from doing anything more. Kill must follow.
	Interrupt()
	// Kill is SIGKILL, and returns when the node can be started again.
	Kill()
}

func (n *Node) machine() Machine {
	if n.Machine != nil {
		return n.Machine
	}
	return localMachine{n}
}

// localMachine runs a node as a child process.
type localMachine struct{ n *Node }

func (m localMachine) Start(t T, flags []string) {
	t.Helper()
	n := m.n
	args := []string{"serve", "--addr", n.Addr, "--dir", n.Dir}
	if slices.Contains(flags, "--addr") { // otherwise it is the default; given one, a single node first listens for a cluster
		args = append(args, "--peer-addr", n.PeerAddr)
	}
	args = append(args, flags...)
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
	n.proc = p
}

func (m localMachine) Running() bool                   { return m.n.proc != nil && m.n.proc.Running() }
func (localMachine) Dial(addr string) (*Client, error) { return Dial(addr) }
func (m localMachine) Interrupt()                      { m.n.proc.killGroup() }
func (m localMachine) Kill()                           { m.n.proc.Kill() }

func (m localMachine) Log() string {
	if m.n.proc == nil {
		return ""
	}
	return m.n.proc.Output()
}

func (m localMachine) SetPaused(paused bool) error {
	if paused {
		return m.n.proc.Signal(syscall.SIGSTOP)
	}
	return m.n.proc.Signal(syscall.SIGCONT)
}

func (m localMachine) Stop(within time.Duration) error {
	p := m.n.proc
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	switch code, err := p.ExitCode(within); {
	case err != nil:
		m.n.EndWithGoroutines(within)
		return err
	case code != 0 && (code != -1 || !p.Silent()): // a silent one had no signal handler yet
		return fmt.Errorf("exit code %d", code)
	}
	return nil
}
