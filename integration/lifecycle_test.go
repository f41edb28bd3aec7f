package integration

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

const plainStartWithin = 2 * time.Second

// plainAddr is where a plain coordd listens, and the variables that tell it
// so: none, unless somebody on this machine holds Redis's port.
func plainAddr(t *testing.T) (addr string, env []string) {
	t.Helper()
	for _, port := range []string{"6379", "16379"} {
		ln, err := net.Listen("tcp", "127.0.0.1:"+port)
		if err != nil {
			addr = fmt.Sprintf("127.0.0.1:%d", cluster.FreePorts(t, 1))
			t.Logf("port %s is taken; coordd is told COORDD_ADDR=%s", port, addr)
			return addr, []string{"COORDD_ADDR=" + addr}
		}
		ln.Close()
	}
	return "127.0.0.1:6379", nil
}

// A plain `coordd` on an empty folder is a durable server at once: kill -9 and
// the same command again, and every acknowledged write is there.
func TestPlainStart(t *testing.T) {
	short.Keep(t)
	dir := t.TempDir()
	addr, env := plainAddr(t)
	spec := cluster.Spec{Name: "coordd", Path: rig.Binary(t), Dir: dir, Env: env}
	node := &cluster.Node{Name: "coordd", Addr: addr, Dir: filepath.Join(dir, "coordd-data")}
	quickest := time.Hour
	start := func() *cluster.Process {
		clock := rig.DetectStalls(t)
		p := cluster.Spawn(t, spec, filepath.Join(dir, "log"))
		cluster.Poll(t, cluster.ReadyWithin, "a write", func() error {
			reply, err := cluster.Do(addr, "SET", "first", "write")
			if err == nil && reply.IsError() {
				err = errors.New(reply.Str)
			}
			return err
		})
		quickest = min(quickest, clock.Elapsed())
		return p
	}
	p := start()
	said := p.AwaitOutput(t, "next: ")
	for _, want := range []string{addr, "coordd-data", "redis-cli"} {
		if !strings.Contains(said, want) {
			t.Errorf("the start says nothing of %s:\n%s", want, said)
		}
	}
	if lines := strings.Count(said, "\n"); lines > 15 {
		t.Errorf("the start says %d lines; one short block was promised:\n%s", lines, said)
	}
	j := startJournal(t, node, "plain", 8, 100)
	j.waitFor(t, 500)
	p.Kill()
	start()
	j.require(t, node)
	if quickest > plainStartWithin {
		t.Errorf("of two starts the quicker took %v until the first write was answered, wanted within %v", quickest, plainStartWithin)
	}
}

// SIGTERM ends a node by itself with exit code 0, and its folder is good.
func TestStopAndStartAgain(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t)})
	j := startJournal(t, c.Leader(t), "stop", 4, 100)
	j.waitFor(t, 200)
	j.end()
	for _, n := range c.Nodes {
		n.Stop(t)
	}
	c.StartAll(t)
	for _, n := range c.Nodes {
		j.require(t, n)
	}
	c.RequireEqual(t, 1)
}

// However many groups there are, a node listens on two ports.
func TestOnePeerPort(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Args: []string{"--groups", "3"}})
	for _, n := range c.Nodes {
		ports, err := cluster.ListeningPorts(n.Process().PID())
		if err != nil {
			t.Fatal(err)
		}
		if len(ports) != 2 {
			t.Errorf("%s (%s, %s) listens on %v", n.Name, n.Addr, n.PeerAddr, ports)
		}
	}
}

func TestSecondSignalEndsTheWaitToLeave(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Args: []string{"--leave-on-shutdown", "yes"}})
	c.Nodes[2].Kill(t)
	p := c.Nodes[0].Process()
	for _, line := range []string{"waiting to leave the cluster", "forced to stop"} {
		if err := p.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		p.AwaitOutput(t, line)
	}
	if status, err := p.ExitCode(cluster.StopWithin); status != 1 || !strings.Contains(p.Output(), "still needs its data directory") {
		t.Errorf("exit status %d, %v", status, err)
	}
}
