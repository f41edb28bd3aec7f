// Package launch starts and stops the server processes that the benchmarks measure.
package launch

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	startTimeout = time.Minute
	stopTimeout  = 10 * time.Second // between SIGTERM and SIGKILL
	pollInterval = 5 * time.Millisecond
)

// Process is a server that has been started.
type Process struct {
	Cmd *exec.Cmd

	name   string
	output string        // path of the file with its stdout and stderr
	done   chan struct{} // closed when it has exited
}

// Start runs cmd and writes its output to the file dir/output. Errors call it name.
func Start(name, dir string, cmd *exec.Cmd) (*Process, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	output, err := os.Create(filepath.Join(dir, "output"))
	if err != nil {
		return nil, err
	}
	defer output.Close() // the child has its own descriptor
	cmd.Stdout, cmd.Stderr = output, output
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("starting %s: %w", name, err)
	}
	p := &Process{Cmd: cmd, name: name, output: output.Name(), done: make(chan struct{})}
	go func() { // ends with the process
		_ = cmd.Wait()
		close(p.done)
	}()
	return p, nil
}

// Redis starts a Redis server without persistence, and waits until it listens on socket.
func Redis(ctx context.Context, program, dir string) (p *Process, socket string, err error) {
	socket = filepath.Join(dir, "redis.sock")
	p, err = Start(program, dir, exec.Command(program, "--port", "0", "--unixsocket", socket, "--dir", dir, "--save", ""))
	if err != nil {
		return nil, "", err
	}
	return p, socket, p.await(ctx, func() bool { return listens("unix", socket) })
}

// AwaitKeys waits until the process, to which db connects, serves that many keys.
// After an error, it is no longer running.
func (p *Process) AwaitKeys(ctx context.Context, db *redis.Client, keys int) error {
	return p.await(ctx, func() bool {
		if !listens("tcp", db.Options().Addr) { // go-redis would log a failed dial and back off
			return false
		}
		size, err := db.DBSize(ctx).Result()
		return err == nil && size == int64(keys)
	})
}

// await polls until ready reports true. After an error, the process is no longer running.
func (p *Process) await(ctx context.Context, ready func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for !ready() {
		select {
		case <-p.done:
			return p.Ended()
		case <-ctx.Done():
			p.Kill()
			return fmt.Errorf("waiting for a server: %w; %w", ctx.Err(), p.Ended())
		case <-time.After(pollInterval):
		}
	}
	return nil
}

// Done is closed when the process has exited.
func (p *Process) Done() <-chan struct{} { return p.done }

// Ended returns nil while the process runs, and then an error with the end of its output.
func (p *Process) Ended() error {
	select {
	case <-p.done:
	default:
		return nil
	}
	output, err := os.ReadFile(p.output)
	if err != nil {
		return err
	}
	return fmt.Errorf("%s has ended (%s): %s", p.name, p.Cmd.ProcessState, bytes.TrimSpace(output[max(0, len(output)-2000):]))
}

// Stop sends SIGTERM, and SIGKILL if the process does not exit in time.
func (p *Process) Stop() {
	_ = p.Cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-p.done:
	case <-time.After(stopTimeout):
		p.Kill()
	}
}

// Kill sends SIGKILL and waits for the process to exit.
func (p *Process) Kill() {
	_ = p.Cmd.Process.Kill()
	<-p.done
}

func listens(network, addr string) bool {
	conn, err := net.Dial(network, addr)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// FreeAddrs returns n distinct loopback addresses that are not in use.
func FreeAddrs(n int) ([]string, error) {
	addrs := make([]string, n)
	for i := range addrs {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer ln.Close()
		addrs[i] = ln.Addr().String()
	}
	return addrs, nil
}

// Port returns the port of an address from FreeAddrs.
func Port(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}
