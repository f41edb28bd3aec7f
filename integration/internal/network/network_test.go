package network

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// echo is a server that sends back what it gets.
func echo(t *testing.T) string {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	go func() { // ends when the listener is closed
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			go io.Copy(c, c) // ends with the connection
		}
	}()
	return ln.Addr().String()
}

// pair is node 0, which dials, and node 1, which is an echo.
func pair(t *testing.T) (*Network, net.Conn) {
	t.Helper()
	n := New(func(net.Conn) (int, bool) { return 0, true })
	c, err := net.Dial("tcp", n.Proxy(t, 1, echo(t)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	say(t, c, "hello")
	hear(t, c, "hello")
	return n, c
}

func say(t *testing.T, c net.Conn, text string) {
	t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		t.Fatal(err)
	}
}

func hear(t *testing.T, c net.Conn, want string) {
	t.Helper()
	c.SetReadDeadline(time.Now().Add(cluster.OpTimeout))
	got := make([]byte, len(want))
	if _, err := io.ReadFull(c, got); err != nil || string(got) != want {
		t.Fatalf("heard %q, %v; want %q", got, err, want)
	}
}

// silent requires that nothing comes: what is looked at for a while only is the
// absence, and a slow machine makes it pass.
func silent(t *testing.T, c net.Conn) {
	t.Helper()
	c.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	if n, err := c.Read(make([]byte, 1)); n > 0 {
		t.Fatalf("heard something, %v", err)
	}
}

func sentBy(node int) func(from, to int) bool { return func(from, _ int) bool { return from == node } }

// What a cut holds back arrives when it has ended, in either direction.
func TestCut(t *testing.T) {
	for from := range 2 {
		n, c := pair(t)
		heal := n.Cut(sentBy(from), false)
		say(t, c, "held")
		silent(t, c)
		other := n.Cut(sentBy(from), false)
		heal()
		silent(t, c)
		other()
		hear(t, c, "held")
	}
}

func ended(t *testing.T, c net.Conn) {
	t.Helper()
	c.SetReadDeadline(time.Now().Add(cluster.OpTimeout))
	if n, err := c.Read(make([]byte, 1)); n > 0 || err == nil {
		t.Fatal("the connection goes on")
	} else if e, ok := err.(net.Error); ok && e.Timeout() {
		t.Fatal("the connection stays open")
	}
}

func TestSever(t *testing.T) {
	n, c := pair(t)
	heal := n.Cut(sentBy(1), true)
	say(t, c, "lost")
	silent(t, c)
	heal()
	ended(t, c)
}

// TestOneIsLookedForAtATime: however many dial, and dial again.
func TestOneIsLookedForAtATime(t *testing.T) {
	var looking atomic.Int32
	n := New(func(net.Conn) (int, bool) {
		defer looking.Add(-1)
		if looking.Add(1) > 1 {
			t.Error("two are looked for at a time")
		}
		time.Sleep(time.Millisecond)
		return 0, true
	})
	proxy := n.Proxy(t, 1, echo(t))
	var dialling sync.WaitGroup
	for range 20 {
		dialling.Go(func() {
			c, err := net.Dial("tcp", proxy)
			if err != nil {
				t.Error(err)
				return
			}
			defer c.Close()
			if _, err := io.WriteString(c, "x"); err != nil {
				t.Error(err)
			}
			if _, err := io.ReadFull(c, make([]byte, 1)); err != nil {
				t.Error(err)
			}
		})
	}
	dialling.Wait()
}

// A node whose name is not known is not let through.
func TestStranger(t *testing.T) {
	n := New(func(net.Conn) (int, bool) { return 0, false })
	c, err := net.Dial("tcp", n.Proxy(t, 1, echo(t)))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ended(t, c)
}
