package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"coordd/cmd/coordd/internal/job"
)

// supervisor runs the child processes of coordd local. Only the goroutine that started it
// may use it.
type supervisor struct {
	program string
	alive   map[*child]struct{}
	down    []*child // those that have ended, and have not been started again
	size    int
	ended   chan *child // buffered for all children
	spare   int         // how many may end before the cluster is ready
	lost    sync.Map    // names of those that did; safe for concurrent use
	console *console

	processes sync.Map // the latest *os.Process by node name; safe for concurrent use
	restarts  chan os.Signal
	ephemeral bool // a node that ends loses its data
}

// child is one node's process.
type child struct {
	name   string
	args   []string
	cmd    *exec.Cmd
	status string // exit status; set before the child is sent on ended
}

// outputDelay bounds the wait for output that a process which has ended may
// have left in its pipe.
const outputDelay = time.Second

// startSupervisor runs this executable once per node and copies the output to out,
// prefixed with the node name. The caller must stay locked to its OS thread.
func startSupervisor(nodes []localNode, args func(localNode) []string, ephemeral bool, out *console) (*supervisor, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	s := &supervisor{
		program:   program,
		alive:     map[*child]struct{}{},
		size:      len(nodes),
		ended:     make(chan *child, len(nodes)),
		console:   out,
		restarts:  make(chan os.Signal, 1),
		ephemeral: ephemeral,
	}
	signal.Notify(s.restarts, syscall.SIGUSR1)
	for _, n := range nodes {
		if err := s.start(n.name, args(n)); err != nil {
			s.stop(0)
			return nil, fmt.Errorf("starting %s: %w", n.name, err)
		}
	}
	return s, nil
}

// start adds one child, and a goroutine that waits for its end.
func (s *supervisor) start(name string, args []string) error {
	output := &prefixed{console: s.console, name: name}
	c := &child{name: name, args: args, cmd: exec.Command(s.program, args...)}
	c.cmd.Stderr = output
	if s.console.withStdout {
		c.cmd.Stdout = output
	}
	c.cmd.SysProcAttr = job.Attributes()
	c.cmd.WaitDelay = outputDelay
	if err := c.cmd.Start(); err != nil {
		return err
	}
	s.alive[c] = struct{}{}
	s.processes.Store(name, c.cmd.Process)
	go func() {
		// ProcessState describes the exit better than the error does.
		_ = c.cmd.Wait()
		output.end()
		c.status = c.cmd.ProcessState.String()
		s.ended <- c
	}()
	return nil
}

// during runs task with a timeout, and fails if too many children exit meanwhile. task
// must return soon after its context ends.
func (s *supervisor) during(ctx context.Context, within time.Duration, task func(context.Context) ([]string, error)) (result []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	done := make(chan struct{})
	go func() {
		defer close(done)
		result, err = task(ctx)
	}()
	for {
		select {
		case <-done:
			return result, err
		case c := <-s.ended:
			delete(s.alive, c)
			if c.cmd.ProcessState.Success() { // it was removed from the cluster, which does not need it
				s.spare++
			}
			if s.size-len(s.alive) <= s.spare && ctx.Err() == nil {
				s.lost.Store(c.name, c.status)
				s.report(c)
				continue
			}
			cancel()
			<-done
			return nil, fmt.Errorf("%s exited before the cluster was ready: %s", c.name, c.status)
		}
	}
}

// report records that a child has ended, and says how to bring it back.
func (s *supervisor) report(c *child) {
	s.down = append(s.down, c)
	s.console.line("coordd local", fmt.Sprintf("%s ended: %s; %d of %d nodes running", c.name, c.status, len(s.alive), s.size))
	switch {
	case len(s.alive) == 0: // coordd local ends too
	case s.ephemeral && len(s.alive) <= s.size/2:
		s.console.line("coordd local", "too few ephemeral nodes are left to bring it back; press Ctrl-C and start a new cluster")
	default:
		s.console.line("coordd local", fmt.Sprintf("to bring %s back, run: kill -USR1 %d", c.name, os.Getpid()))
	}
}

// restart starts the children that have ended. An ephemeral one must join as a replacement of itself.
func (s *supervisor) restart() {
	down := s.down
	s.down = nil
	for _, c := range down {
		args := c.args
		if s.ephemeral {
			args = append(slices.Clone(args), "--self-repair", "yes")
		}
		if err := s.start(c.name, args); err != nil {
			s.down = append(s.down, c)
			s.console.line("coordd local", fmt.Sprintf("cannot start %s: %v", c.name, err))
			continue
		}
		s.console.line("coordd local", fmt.Sprintf("%s started again; %d of %d nodes running", c.name, len(s.alive), s.size))
	}
}

// watch reports children that end and restarts them on SIGUSR1, until ctx ends or none is left.
func (s *supervisor) watch(ctx context.Context) error {
	for len(s.alive) > 0 {
		select {
		case <-ctx.Done():
			return nil
		case c := <-s.ended:
			delete(s.alive, c)
			s.report(c)
		case <-s.restarts:
			s.restart()
		}
	}
	return errors.New("all nodes have exited")
}

// stop sends SIGTERM, then SIGKILL after the grace period, and waits for all children.
func (s *supervisor) stop(within time.Duration) {
	signal.Stop(s.restarts)
	for c := range s.alive {
		// An error means that the process has ended already.
		_ = c.cmd.Process.Signal(syscall.SIGTERM)
	}
	late := time.NewTimer(within)
	defer late.Stop()
	for len(s.alive) > 0 {
		select {
		case c := <-s.ended:
			delete(s.alive, c)
		case <-late.C:
			for c := range s.alive {
				s.console.line("coordd local", fmt.Sprintf("%s did not stop within %v and is killed", c.name, within))
				_ = c.cmd.Process.Kill()
			}
		}
	}
}
