package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// socketDir is a temporary directory whose path is short enough for Unix sockets.
func socketDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/tmp", "coordd")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func TestRedisConfAsDaemon(t *testing.T) {
	dir, port := socketDir(t), strconv.Itoa(cluster.FreePorts(t, 1))
	const conf = "daemonize yes\ndir ./\npidfile pid\nlogfile log\nunixsocket sock\nbind 127.0.0.1 -::1\n" +
		"appendonly no\nuser app on \">a b\" ~app:* +@all\n"
	spec := cluster.Spec{Path: rig.Binary(t), Dir: dir, Env: []string{"NOTIFY_SOCKET="}, Args: []string{"--port", port, "--save", "60", "1", "-"}}
	read := func(name string) string {
		content, _ := os.ReadFile(filepath.Join(dir, name))
		return strings.TrimSpace(string(content))
	}
	t.Cleanup(func() {
		if pid, err := strconv.Atoi(read("pid")); err == nil {
			syscall.Kill(pid, syscall.SIGKILL)
		}
	})
	if _, stderr, code, err := cluster.Run(spec, conf, time.Minute); code != 0 || err != nil {
		t.Fatal(stderr, err)
	}
	pid := read("pid")
	if _, stderr, code, _ := cluster.Run(spec, conf, time.Minute); code != 1 || !strings.Contains(stderr, "in use") || pid == "" || read("pid") != pid {
		t.Errorf("second start: status %d, %s; pidfile went from %q to %q", code, stderr, pid, read("pid"))
	}
	if log := read("log"); !strings.Contains(log, `settings="appendonly save"`) || !strings.Contains(log, "Ready to accept connections") {
		t.Errorf("logfile:\n%s", log)
	}
	conn, err := net.Dial("unix", filepath.Join(dir, "sock"))
	if err != nil {
		t.Fatal(err)
	}
	c := resp.NewClient(conn)
	defer c.Close()
	for _, step := range [][]string{{"OK", "AUTH", "app", "a b"}, {"NOPERM", "GET", "k"}, {"/sock:0", "CLIENT", "INFO"}} {
		if reply, err := c.Do(step[1:]...); !strings.Contains(reply.Str, step[0]) {
			t.Errorf("%q: %v, %v", step[1:], reply, err)
		}
	}
	cluster.Poll(t, cluster.ReadyWithin, "the daemon to stop", func() error {
		if c.Do("SHUTDOWN"); read("pid") != "" {
			return errors.New("the pidfile exists")
		}
		return nil
	})
}

func TestSystemdNotifications(t *testing.T) {
	dir := socketDir(t)
	socket, err := net.ListenPacket("unixgram", filepath.Join(dir, "notify"))
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	socket.SetDeadline(time.Now().Add(time.Minute))
	p := cluster.Spawn(t, cluster.Spec{
		Name: "coordd", Path: rig.Binary(t), Dir: dir, Env: []string{"NOTIFY_SOCKET=" + socket.LocalAddr().String()},
		Args: []string{"--port", strconv.Itoa(cluster.FreePorts(t, 1)), "--daemonize", "yes"},
	}, filepath.Join(t.TempDir(), "log"))
	expect := func(want string) {
		message := make([]byte, 1024)
		if n, _, err := socket.ReadFrom(message); err != nil || string(message[:n]) != want {
			t.Fatalf("no %s: %v", want, err)
		}
	}
	expect("READY=1")
	p.Signal(syscall.SIGTERM)
	expect("STOPPING=1")
}

func TestAServiceManagerThatReadsNothing(t *testing.T) {
	t.Parallel()
	dir := socketDir(t)
	socket, err := net.ListenPacket("unixgram", filepath.Join(dir, "notify"))
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	n := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1}).Nodes[0]
	n.Env = []string{"NOTIFY_SOCKET=" + socket.LocalAddr().String()}
	n.Start(t)
	n.WaitReady(t)
	for isFull := false; !isFull; { // a sender's own buffer may fill first, so the queue is full when a new one blocks
		conn, err := net.Dial("unixgram", socket.LocalAddr().String())
		if err != nil {
			t.Fatal(err)
		}
		conn.SetDeadline(time.Now().Add(time.Second))
		_, err = conn.Write([]byte("STATUS=filler"))
		isFull = err != nil
		conn.Close()
	}
	n.Stop(t)
}

func TestLocalLogsJSON(t *testing.T) {
	dir := t.TempDir()
	p := cluster.Spawn(t, cluster.Spec{
		Name: "coordd local", Path: rig.Binary(t), Dir: dir,
		Args: []string{"local", "--port", strconv.Itoa(cluster.FreePorts(t, 3)), "--http-port", "0", "--log-format", "json"},
	}, filepath.Join(dir, "log"))
	cluster.Poll(t, cluster.ReadyWithin, "readiness, and the leader in every node's log", func() error {
		seen := map[string]bool{}
		for line := range strings.Lines(p.Output()) {
			var record struct{ Process, Msg string }
			if err := json.Unmarshal([]byte(line), &record); err != nil {
				return fmt.Errorf("%w: %s", err, line)
			}
			if record.Msg == "new leader elected" || record.Msg == "ready" {
				seen[record.Process] = true
			}
		}
		if len(seen) != 4 {
			return fmt.Errorf("only from %v", seen)
		}
		return nil
	})
	p.Signal(syscall.SIGTERM)
	if code, err := p.ExitCode(time.Minute); code != 0 || err != nil {
		t.Errorf("exit status %d, %v", code, err)
	}
}
