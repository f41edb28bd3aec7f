package integration

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

const oom = "OOM command not allowed when used memory > 'maxmemory'."

// requireError fails unless a node answers with an error that begins so.
func requireError(t *testing.T, n *cluster.Node, begins string, args ...string) {
	t.Helper()
	reply, err := cluster.Do(n.Addr, args...)
	if err != nil || !reply.IsError() || !strings.HasPrefix(reply.Str, begins) {
		t.Errorf("%s: %q answers %+v %v, want an error %s", n.Name, args, reply, err, begins)
	}
}

// maxmemory is one for the cluster. While memory is short no node takes what may
// make it grow, all take the rest, and what a script may still do they agree on.
func TestMaxMemory(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t)})
	one := c.Nodes[0]
	one.Do(t, "SET", "there", "1")
	one.Do(t, "CONFIG", "SET", "maxmemory", "1kb")
	for _, n := range c.Nodes {
		cluster.Poll(t, cluster.ReadyWithin, n.Name+" to refuse", func() error {
			if reply, err := cluster.Do(n.Addr, "SET", "k", "v"); err != nil || reply.Str != oom {
				return fmt.Errorf("SET answers %+v %v", reply, err)
			}
			return nil
		})
	}
	for i, n := range c.Nodes {
		requireError(t, n, oom, "LPUSH", "l", "1")
		requireError(t, n, oom, "FENCE", "f", "1", "SET", "k", "v")
		requireError(t, n, oom, "EVAL", "return redis.call('set', 'k', '1')", "0")
		if got := n.Do(t, "GET", "there").Str; got != "1" {
			t.Errorf("GET answers %q", got)
		}
		// It may not begin to grow, but is not stopped in the middle.
		n.Do(t, "EVAL", "redis.call('del', 'none') return redis.call('set', KEYS[1], '1')", "1", fmt.Sprint("by script ", i))
		n.Do(t, "LOCK", "lock", "me", "60000")
		n.Do(t, "UNLOCK", "lock", "me")
		n.Do(t, "DEL", "none")
		if info := n.Do(t, "INFO", "memory").Str; !strings.Contains(info, "\r\nmaxmemory:1024\r\n") {
			t.Errorf("INFO memory of %s shows no limit:\n%s", n.Name, info)
		}
	}
	c.Nodes[2].Do(t, "CONFIG", "SET", "maxmemory", "0")
	for _, n := range c.Nodes {
		cluster.Poll(t, cluster.ReadyWithin, n.Name+" to take writes", func() error {
			if reply, err := cluster.Do(n.Addr, "SET", "k", "v"); err != nil || reply.Str != "OK" {
				return fmt.Errorf("SET answers %+v %v", reply, err)
			}
			return nil
		})
	}
	c.RequireEqual(t, 1)
}

// A node that is filled up to its limit stops there, and when data is deleted it
// goes on by itself.
func TestMaxMemoryIsReached(t *testing.T) {
	const limit, value = 96 << 20, 256 << 10
	n := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1, Args: []string{"--maxmemory", fmt.Sprint(limit)}}).Nodes[0]
	client, err := cluster.Dial(n.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	text := strings.Repeat("x", value)
	written, refused, most := 0, false, int64(0)
	for !refused && written < 3*limit/value {
		reply, err := client.Do("SET", fmt.Sprint("k", written), text)
		if held, err := cluster.ResidentBytes(n.Process().PID()); err == nil {
			most = max(most, held)
		}
		switch {
		case err != nil:
			t.Fatal(err)
		case reply.Str == oom:
			refused = true
		case reply.Str != "OK":
			t.Fatalf("SET answers %+v", reply)
		default:
			written++
		}
	}
	t.Logf("refused after %d of %d MB, when the process held %d MB at most", written*value>>20, limit>>20, most>>20)
	if !refused {
		t.Fatalf("%d MB were taken with a limit of %d", written*value>>20, limit>>20)
	}
	if written*value < limit/4 {
		t.Errorf("refused after %d bytes", written*value)
	}
	n.Do(t, "FLUSHALL")
	cluster.Poll(t, cluster.ReadyWithin, "room", func() error {
		if reply, err := client.Do("SET", "k", "v"); err != nil || reply.Str != "OK" {
			return fmt.Errorf("SET answers %+v %v", reply, err)
		}
		return nil
	})
}

// farAddress is an address of this machine that is none of the loopback's, "" if
// there is none.
func farAddress(t *testing.T) string {
	t.Helper()
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range addrs {
		if ip, ok := a.(*net.IPNet); ok && ip.IP.To4() != nil && !ip.IP.IsLoopback() {
			return ip.IP.String()
		}
	}
	return ""
}

// A node that listens on every address lets in nobody from elsewhere until it is
// told to, or has a password.
func TestProtectedMode(t *testing.T) {
	t.Parallel()
	host := farAddress(t)
	if host == "" {
		t.Skip("this machine has no address but the loopback's; TestProtectedMode of frontend/session needs none")
	}
	c := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1})
	n := c.Nodes[0]
	_, port, _ := net.SplitHostPort(n.Addr)
	near, far := n.Addr, net.JoinHostPort(host, port)
	n.Addr = "0.0.0.0:" + port // which to dial is the loopback
	n.Args = append(n.Args, "--advertise", near, "--peer-addr", n.PeerAddr, "--peer-advertise", n.PeerAddr)
	c.StartAll(t)
	ping := func(begins string) {
		t.Helper()
		client, err := cluster.Dial(far)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		var reply resp.Reply
		if begins == "DENIED" { // it is told unasked
			reply, err = client.Receive()
		} else {
			reply, err = client.Do("PING")
		}
		if err != nil || !strings.HasPrefix(reply.Str, begins) {
			t.Errorf("from elsewhere PING answers %+v %v, want %s", reply, err, begins)
		}
	}
	ping("DENIED")
	n.Do(t, "CONFIG", "SET", "protected-mode", "no")
	ping("PONG")
	n.Do(t, "CONFIG", "SET", "protected-mode", "yes")
	ping("DENIED")
	n.Do(t, "CONFIG", "SET", "requirepass", "sesame")
	ping("NOAUTH")
}

// What no entry of the log could hold is refused, whichever way it would get there, and
// the node starts again.
func TestWhatNoEntryCanHold(t *testing.T) {
	short.Skip(t)
	n := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1}).Nodes[0]
	large := strings.Repeat("x", 65<<20)
	requireError(t, n, "ERR command is larger than a log entry may be", "SUBSCRIBE", large)
	requireError(t, n, "ERR command is larger than a log entry may be", "WATCH", large)
	c := n.Dial(t)
	c.Timeout = 3 * cluster.OpTimeout // the rules of a user are read and written in many places
	// Each pattern fits in a command, but the user's rules with both do not fit in an entry.
	patterns := []string{large[:4<<20], large[:59<<20]}
	for i, want := range []string{"OK", "ERR the command is larger than a log entry may be; nothing was changed"} {
		if reply, err := c.Do("ACL", "SETUSER", "eve", "~"+patterns[i]); err != nil || reply.Str != want {
			t.Errorf("ACL SETUSER answers %.80q %v, want %q", reply.Str, err, want)
		}
	}
	n.Restart(t)
	n.Do(t, "SET", "k", "v")
}

// With the ballast, each kind would fill such a node if it counted.
func TestHistoryAndCachesDoNotFillANode(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	long := strings.Repeat("x", 100_000)
	for name, c := range map[string]struct {
		start   string
		command func(i int) []string
	}{
		"history": {"CHANGES KEY k FROM $", func(int) []string { return []string{"SET", "k", long} }},
		"scripts": {"PING", func(i int) []string {
			return []string{"EVAL", fmt.Sprint(strings.Repeat("type(KEYS[1]) ", 200), "return ", i), "0"}
		}},
		"tracked": {"CLIENT TRACKING ON", func(i int) []string { return []string{"GET", fmt.Sprint(long, i)} }},
	} {
		t.Run(name, func(t *testing.T) {
			n := rig.SingleNode(t, "--maxmemory", "14mb")
			commands := [][]string{{"HELLO", "3"}, strings.Fields(c.start)}
			for i := range 150 {
				commands = append(commands, c.command(i))
			}
			client := n.Dial(t)
			n.Do(t, "SETRANGE", "ballast", "4000000", "x")
			for _, args := range commands {
				if reply, err := client.Do(args...); err != nil || reply.IsError() {
					t.Fatalf("%s got %q (error: %v)", args[0], reply.Str, err)
				}
			}
			n.Do(t, "CONFIG", "SET", "maxmemory", "13mb") // which measures the data at once
			n.Do(t, "SET", "data", "v")
		})
	}
}
