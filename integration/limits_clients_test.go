package integration

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// Every limit of connections has Redis's name, holds from the CONFIG SET that
// gives it, and is gone with the next one.
func TestLimitsOfClients(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	n := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1}).Nodes[0]
	for _, c := range []struct {
		name, tight, loose string
		feels              func(t *testing.T, n *cluster.Node, within time.Duration) error // nil if the limit is felt
	}{
		{"maxclients", "3", "10000", feelsMaxClients},
		{"proto-max-bulk-len", "1mb", "512mb", feelsMaxBulk},
		{"client-query-buffer-limit", "1mb", "1gb", feelsMaxQuery},
		{"timeout", "1", "0", feelsTimeout},
		{"tcp-keepalive", "50", "300", feelsKeepAlive},
		{"client-output-buffer-limit", "normal 1mb 0 0", "normal 0 0 0", feelsOutputLimit},
		{"client-output-buffer-limit", "normal 0 1mb 1", "normal 0 0 0", feelsOutputLimit},
		{"client-output-buffer-limit", "pubsub 8mb 0 0", "pubsub 0 0 0", feelsPubSubLimit},
		{"client-output-buffer-limit", "pubsub 0 1mb 1", "pubsub 0 0 0", feelsPubSubLimit},
	} {
		t.Run(c.name+" "+c.tight, func(t *testing.T) {
			n.Do(t, "CONFIG", "SET", c.name, c.loose)
			if err := c.feels(t, n, notSoon); err == nil {
				t.Errorf("it is felt though it is %s", c.loose)
			}
			n.Do(t, "CONFIG", "SET", c.name, c.tight)
			if err := c.feels(t, n, cluster.ReadyWithin); err != nil {
				t.Errorf("it is %s, but %v", c.tight, err)
			}
			loosen(t, n, c.name, c.loose)
		})
	}
}

// loosen repeats itself while connections that were closed still count (maxclients).
func loosen(t *testing.T, n *cluster.Node, name, value string) {
	t.Helper()
	cluster.Poll(t, cluster.ReadyWithin, "OK", func() error {
		reply, err := cluster.Do(n.Addr, "CONFIG", "SET", name, value)
		if err == nil && reply.IsError() {
			err = errors.New(reply.Str)
		}
		return err
	})
}

// A limit that nobody could live with is the cluster's, and outlives a restart: whoever
// set it can still take it back.
func TestAnOutputLimitOfNothing(t *testing.T) {
	t.Parallel()
	n := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1}).Nodes[0]
	const name = "client-output-buffer-limit"
	n.Do(t, "CONFIG", "SET", name, "normal 1 1 0 pubsub 1 1 0")
	n.Restart(t)
	n.Do(t, "CONFIG", "SET", name, "normal 0 0 0")
}

// Clients get no descriptor that the node needs for its log: it goes on in new files
// while more clients come than there is room for.
func TestClientsLeaveFilesToTheLog(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const files, room = 600, 600 - 64 - 256 - 64 - 64
	narrow := filepath.Join(t.TempDir(), "coordd")
	script := fmt.Sprintf("#!/bin/sh\nulimit -n %d\nexec %s \"$@\"\n", files, rig.Binary(t))
	if err := os.WriteFile(narrow, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	n := cluster.Start(t, cluster.Options{Binary: narrow, Nodes: 1, Args: []string{"--snapshot-bytes", "1mb"}}).Nodes[0]
	if got := n.Do(t, "CONFIG", "GET", "maxclients").Elems[1].Str; got != fmt.Sprint(room) {
		t.Errorf("maxclients is %s, want %d", got, room)
	}
	honest := n.Dial(t)
	honest.Timeout = cluster.ReadyWithin
	for range files + 50 {
		dialRaw(t, n)
	}
	cluster.Poll(t, cluster.ReadyWithin, "them to be let in or turned away", func() error {
		info, err := honest.Do("INFO")
		in, away := figure(info.Str, "connected_clients"), figure(info.Str, "rejected_connections")
		if in+away < files+50 {
			return fmt.Errorf("%d and %d, %v", in, away, err)
		}
		return nil
	})
	reply, err := honest.Do("CONFIG", "SET", "maxclients", fmt.Sprint(room+1))
	if want := fmt.Sprintf("The operating system is not able to handle the specified number of clients, try with %d", room); err != nil || !strings.HasSuffix(reply.Str, want) {
		t.Errorf("CONFIG SET answers %q %v", reply.Str, err)
	}
	value := strings.Repeat("x", 1<<20)
	for i := range 80 { // more than one file of the log takes
		if reply, err := honest.Do("SET", "k", value); err != nil || reply.Str != "OK" {
			t.Fatalf("SET %d answers %+v %v", i, reply, err)
		}
	}
}

// figure is a number that INFO tells, 0 if it does not.
func figure(info, field string) (n int) {
	_, rest, _ := strings.Cut(info, field+":")
	fmt.Sscan(rest, &n)
	return n
}

// Who has not shown the password is believed little, and all else from then on.
func TestLimitsBeforeAuth(t *testing.T) {
	t.Parallel()
	n := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1, Args: []string{"--requirepass", "sesame"}}).Nodes[0]
	n.Start(t)
	cluster.Poll(t, cluster.ReadyWithin, "an answer", func() error {
		_, err := cluster.Do(n.Addr, "PING")
		return err
	})
	many := "*11\r\n" + strings.Repeat("$4\r\nPING\r\n", 11)
	long := "*2\r\n$4\r\nPING\r\n$16385\r\n" + strings.Repeat("x", 16385) + "\r\n"
	for _, c := range []struct{ send, says string }{
		{many, "-ERR Protocol error: unauthenticated multibulk length\r\n"},
		{long, "-ERR Protocol error: unauthenticated bulk length\r\n"},
		{"AUTH wrong\r\n" + many, "-WRONGPASS invalid username-password pair or user is disabled.\r\n-ERR Protocol error: unauthenticated multibulk length\r\n"},
		{"AUTH sesame\r\n" + many + "QUIT\r\n", "+OK\r\n-ERR wrong number of arguments for 'ping' command\r\n+OK\r\n"},
		{"AUTH sesame\r\n" + long + "QUIT\r\n", "+OK\r\n$16385\r\nxxx"},
	} {
		conn := dialRaw(t, n)
		io.WriteString(conn, c.send)
		if err := endsWith(conn, c.says, cluster.ReadyWithin); err != nil {
			t.Errorf("%.40q: %v", c.send, err)
		}
	}
}

// endsWith waits until the server has ended a connection, and says if it has not
// or said something else.
func endsWith(conn net.Conn, says string, within time.Duration) error {
	conn.SetReadDeadline(time.Now().Add(within))
	got, err := io.ReadAll(conn)
	if timeout, ok := err.(net.Error); ok && timeout.Timeout() {
		return fmt.Errorf("the connection was open after %v", within)
	}
	if err == nil && !strings.HasPrefix(string(got), says) {
		return fmt.Errorf("the server said %.100q", got)
	}
	return nil
}

// notSoon is how long a connection is looked at that ought to live: longer than
// any limit of this test takes to be felt.
const notSoon = 2500 * time.Millisecond

func dialRaw(t *testing.T, n *cluster.Node) *net.TCPConn {
	t.Helper()
	conn, err := net.Dial("tcp", n.Addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn.(*net.TCPConn)
}

func feelsMaxClients(t *testing.T, n *cluster.Node, _ time.Duration) error {
	var conns []net.Conn
	defer func() {
		for _, c := range conns {
			c.Close()
		}
	}()
	for range 4 {
		conns = append(conns, dialRaw(t, n))
	}
	for _, c := range conns { // which of them is one too many is theirs to race for
		io.WriteString(c, "PING\r\n")
		c.SetReadDeadline(time.Now().Add(cluster.OpTimeout))
		line, err := bufio.NewReader(c).ReadString('\n')
		if line == "-ERR max number of clients reached\r\n" {
			return nil
		}
		if err == nil && line != "+PONG\r\n" {
			return fmt.Errorf("it heard %q", line)
		}
	}
	return fmt.Errorf("four clients were let in")
}

func feelsMaxBulk(t *testing.T, n *cluster.Node, _ time.Duration) error {
	reply, err := cluster.Do(n.Addr, "SET", "k", strings.Repeat("x", 1<<20+1))
	switch {
	case err != nil:
		return err
	case reply.Str != "ERR Protocol error: invalid bulk length":
		return fmt.Errorf("it answered %+v", reply)
	}
	return nil
}

func feelsMaxQuery(t *testing.T, n *cluster.Node, within time.Duration) error {
	conn := dialRaw(t, n)
	io.WriteString(conn, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$4000000\r\n"+strings.Repeat("x", 2<<20))
	return endsWith(conn, "-ERR query buffer limit exceeded\r\n", within)
}

func feelsTimeout(t *testing.T, n *cluster.Node, within time.Duration) error {
	conn := dialRaw(t, n)
	io.WriteString(conn, "PING\r\n")
	return endsWith(conn, "+PONG\r\n", within)
}

// feelsKeepAlive looks for the kernel's timer of the server's side.
func feelsKeepAlive(t *testing.T, n *cluster.Node, _ time.Duration) error {
	conn := dialRaw(t, n)
	io.WriteString(conn, "PING\r\n")
	if _, err := io.ReadFull(conn, make([]byte, 7)); err != nil {
		return err
	}
	seconds, err := keepAliveTimer(conn)
	if err == nil && seconds > 50 {
		err = fmt.Errorf("the next probe is due in %d s", seconds)
	}
	return err
}

// keepAliveTimer is the time until the peer of a connection of this machine is
// to be probed.
func keepAliveTimer(conn *net.TCPConn) (seconds int, err error) {
	table, err := os.ReadFile("/proc/net/tcp")
	if err != nil {
		return 0, err
	}
	local := conn.RemoteAddr().(*net.TCPAddr) // of the server
	remote := conn.LocalAddr().(*net.TCPAddr)
	const ticks = 100 // a second; the kernel's unit for user space
	for line := range strings.Lines(string(table)) {
		f := strings.Fields(line)
		if len(f) < 6 || !strings.HasSuffix(f[1], fmt.Sprintf(":%04X", local.Port)) || !strings.HasSuffix(f[2], fmt.Sprintf(":%04X", remote.Port)) {
			continue
		}
		kind, when, _ := strings.Cut(f[5], ":")
		if kind != "02" {
			return 0, fmt.Errorf("its timer is of kind %s", kind)
		}
		n, err := strconv.ParseInt(when, 16, 64)
		return int(n / ticks), err
	}
	return 0, fmt.Errorf("the kernel does not know the connection")
}

// feelsOutputLimit asks for more than the kernel's buffers take, and does not
// read it.
func feelsOutputLimit(t *testing.T, n *cluster.Node, within time.Duration) error {
	n.Do(t, "SETRANGE", "large", fmt.Sprint(32<<20-1), "x")
	conn := greeted(t, n)
	defer conn.Close()
	io.WriteString(conn, "GET large\r\n")
	return leaves(t, n, conn, within)
}

func feelsPubSubLimit(t *testing.T, n *cluster.Node, within time.Duration) error {
	conn := greeted(t, n)
	defer conn.Close()
	channel := conn.LocalAddr().String()
	io.WriteString(conn, "SUBSCRIBE "+channel+"\r\n")
	cluster.Poll(t, cluster.ReadyWithin, "the subscriber to be counted", func() error {
		if n := n.Do(t, "PUBSUB", "NUMSUB", channel).Elems[1].Int; n != 1 {
			return fmt.Errorf("%d subscribers", n)
		}
		return nil
	})
	message := strings.Repeat("x", 1<<20)
	for range 24 {
		n.Do(t, "PUBLISH", channel, message)
	}
	return leaves(t, n, conn, within)
}

// greeted is a connection that the server knows. It takes little unread.
func greeted(t *testing.T, n *cluster.Node) (conn *net.TCPConn) {
	t.Helper()
	conn = dialRaw(t, n)
	conn.SetReadBuffer(64 << 10)
	io.WriteString(conn, "PING\r\n")
	if _, err := io.ReadFull(conn, make([]byte, 7)); err != nil {
		t.Fatal(err)
	}
	return conn
}

// leaves waits until the server no longer lists conn.
func leaves(t *testing.T, n *cluster.Node, conn net.Conn, within time.Duration) error {
	t.Helper()
	for deadline := time.Now().Add(within); ; time.Sleep(cluster.PollEvery) {
		if !strings.Contains(n.Do(t, "CLIENT", "LIST").Str, " addr="+conn.LocalAddr().String()+" ") {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the client is there after %v", within)
		}
	}
}
