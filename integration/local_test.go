package integration

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

const localReadyWithin = 5 * time.Second

var nodeOutput = regexp.MustCompile(`^node-\d: `)

// `coordd local`: a table and `ready`, three nodes each of which takes any
// command, Ctrl-C ends all, and the same command goes on where it was.
func TestLocal(t *testing.T) {
	dir, port := t.TempDir(), cluster.FreePorts(t, 3)
	l := rig.StartLocal(t, dir, port)
	for i, n := range l.Nodes {
		key := fmt.Sprintf("key-%d", i)
		n.Do(t, "SET", key, "v")
		n.Do(t, "RPUSH", "list", key)
		for _, o := range l.Nodes {
			if got := o.Do(t, "GET", key); got.Str != "v" {
				t.Errorf("%s wrote %s; %s says %q", n.Name, key, o.Name, got.Str)
			}
			if got := o.Do(t, "INCR", "counter"); got.Kind != resp.IntKind {
				t.Errorf("INCR answered %q", got.Str)
			}
		}
	}
	// On a terminal Ctrl-C reaches the parent and the children alike.
	if err := syscall.Kill(-l.PID(), syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	l.RequireEnd(t)
	for line := range strings.Lines(l.Output()) {
		if nodeOutput.MatchString(line) && !strings.Contains(line, " level=WARN ") && !strings.Contains(line, " level=ERROR ") {
			t.Errorf("a node printed more than warnings and errors: %s", line)
		}
	}

	again := rig.StartLocal(t, dir, port)
	if got := again.Nodes[1].Do(t, "GET", "counter"); got.Str != "9" {
		t.Errorf("after the restart the counter stands at %q, wanted 9", got.Str)
	}
	if got := again.Nodes[2].Do(t, "LLEN", "list"); got.Int != 3 {
		t.Errorf("after the restart the list has %d elements, wanted 3", got.Int)
	}
	// `kill` and service managers reach the parent alone.
	if err := again.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	again.RequireEnd(t)
	if took := min(l.Took, again.Took); took > localReadyWithin {
		t.Errorf("of two starts the quicker took %v, wanted within %v", took, localReadyWithin)
	}
}

// `coordd local --tls`: the line that it shows connects a real client, on every node,
// and who speaks no TLS gets nothing.
func TestLocalTLS(t *testing.T) {
	t.Parallel()
	dir, port := t.TempDir(), cluster.FreePorts(t, 3)
	l := rig.StartLocal(t, dir, port, "--tls")
	var line []string
	for text := range strings.Lines(l.Output()) {
		if command, ok := strings.CutPrefix(text, "next: "); ok {
			line = strings.Fields(strings.TrimSuffix(command, " SET greeting hello\n"))
		}
	}
	if len(line) == 0 || line[len(line)-1] != strconv.Itoa(port) {
		t.Fatalf("no line tells how to connect:\n%s", l.Output())
	}
	path := cluster.Require(t, line[0], "redis-tools")
	for i := range 3 {
		args := append(line[1:len(line)-1:len(line)-1], strconv.Itoa(port+i))
		out, diag, code, err := cluster.Run(cluster.Spec{Path: path, Args: args, Dir: dir}, "INCR n\n", rig.ToolWithin)
		if err != nil || code != 0 || diag != "" || strings.TrimSpace(out) != strconv.Itoa(i+1) {
			t.Errorf("%v: exit code %d, %v, %q, %q", args, code, err, out, diag)
		}
		if reply, err := cluster.Do(l.Nodes[i].Addr, "GET", "n"); err == nil {
			t.Errorf("without TLS %s answers %+v", l.Nodes[i].Name, reply)
		}
	}
	if err := l.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	l.RequireEnd(t)
}

// Whoever watches may kill the leader: the others go on with every
// acknowledged write.
func TestLocalLosesLeader(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	dir, port := t.TempDir(), cluster.FreePorts(t, 3)
	l := rig.StartLocal(t, dir, port)
	leader := cluster.LeaderOf(t, l.Nodes)
	var survivors []*cluster.Node
	for _, n := range l.Nodes {
		if n != leader {
			survivors = append(survivors, n)
		}
	}
	j := startJournal(t, survivors[0], "watch", 4, 100)
	j.waitFor(t, 200)
	killed := false
	for _, pid := range l.Children {
		ports, err := cluster.ListeningPorts(pid)
		if err != nil {
			t.Fatal(err)
		}
		for p := range ports {
			if strings.HasSuffix(leader.Addr, fmt.Sprintf(":%d", p)) {
				if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
					t.Fatal(err)
				}
				killed = true
			}
		}
	}
	if !killed {
		t.Fatalf("no child listens on %s", leader.Addr)
	}
	j.waitFor(t, j.total()+200)
	j.end()
	for _, n := range survivors {
		j.require(t, n)
	}
}

// portsForGroups returns the first of three ports whose cluster ports no outgoing connection can hold.
func portsForGroups(t *testing.T) int {
	const clusterPortOffset, firstEphemeral = 20000, 32768
	port := cluster.FreePorts(t, 3)
	for port+3+clusterPortOffset > firstEphemeral {
		port = cluster.FreePorts(t, 3)
	}
	return port
}

// Three groups have three leaders on three nodes, and every node still takes
// every command.
func TestLocalGroups(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	l := rig.StartLocal(t, t.TempDir(), portsForGroups(t), "--groups", "3")
	cluster.Poll(t, cluster.LeaderWithin, "leaders on three nodes", func() error {
		led := map[string]bool{}
		for g := 1; g <= 3; g++ {
			for _, n := range l.Nodes {
				r, err := n.Raft(g)
				if err != nil {
					return err
				}
				if r.Role == "leader" {
					led[n.Name] = true
				}
			}
		}
		if len(led) != 3 {
			return fmt.Errorf("leaders sit on %v", led)
		}
		return nil
	})
	const keys = 300
	for i := range keys {
		l.Nodes[i%3].Do(t, "SET", fmt.Sprintf("key-%d", i), strconv.Itoa(i))
	}
	for i := range keys {
		if got := l.Nodes[(i+1)%3].Do(t, "GET", fmt.Sprintf("key-%d", i)); got.Str != strconv.Itoa(i) {
			t.Fatalf("key-%d is %q", i, got.Str)
		}
	}
	for _, n := range l.Nodes {
		if got := n.Do(t, "DBSIZE"); got.Int != keys {
			t.Errorf("%s counts %d keys, wanted %d", n.Name, got.Int, keys)
		}
		if got := n.Do(t, "EXISTS", "key-1", "key-2", "key-3", "key-4", "none"); got.Int != 4 {
			t.Errorf("EXISTS over groups counts %d on %s, wanted 4", got.Int, n.Name)
		}
	}
}
