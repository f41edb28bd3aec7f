package network

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"coordd/integration/cluster"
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
	n := New(1, func(net.Conn) (int, bool) { return 0, true })
	c, err := net.Dial("tcp", n.Gate(t, 1, echo(t)))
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

func oneWay(from int, e Effect) Rule {
	return func(f, _ int) Effect {
		if f == from {
			return e
		}
		return Effect{}
	}
}

// What a cut holds back arrives when it has ended, in either direction.
func TestCut(t *testing.T) {
	for from := range 2 {
		n, c := pair(t)
		lift := n.Impose(oneWay(from, Effect{Cut: true}))
		say(t, c, "held")
		silent(t, c)
		other := n.Impose(oneWay(from, Effect{Cut: true}))
		lift()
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

// A cut that severs breaks the connections, and so does one that was deaf.
func TestSever(t *testing.T) {
	for _, e := range []Effect{{Cut: true, Sever: true}, {Deaf: true}} {
		n, c := pair(t)
		lift := n.Impose(oneWay(1, e))
		say(t, c, "lost")
		silent(t, c)
		lift()
		ended(t, c)
	}
}

func TestExempt(t *testing.T) {
	n, c := pair(t)
	n.Impose(oneWay(0, Effect{Cut: true}))
	say(t, c, "held")
	end := n.Exempt([]int{0, 2})
	silent(t, c)
	end()
	end = n.Exempt([]int{0, 1})
	hear(t, c, "held")
	end()
	say(t, c, "held again")
	silent(t, c)

	n.Impose(oneWay(0, Effect{Deaf: true}))
	n.Exempt([]int{0, 1})
	c.SetReadDeadline(time.Now().Add(cluster.OpTimeout))
	if _, err := io.Copy(io.Discard, c); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("a connection that may have lost data stays open")
	}
}

// Delays, stalls and breaks.
func TestDelay(t *testing.T) {
	n, c := pair(t)
	defer n.Impose(oneWay(0, Effect{Delay: 30 * time.Millisecond, Stall: 1}))()
	began := time.Now()
	say(t, c, "late")
	hear(t, c, "late")
	if took := time.Since(began); took < 30*time.Millisecond+stallFor {
		t.Errorf("it took %v", took)
	}
	n.Impose(oneWay(0, Effect{Break: 1}))
	say(t, c, "lost")
	ended(t, c)
}

// diary is a server that tells what it hears, in the order in which it comes.
func diary(t *testing.T) (addr string, heard <-chan string) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	lines := make(chan string, 1000)
	go func() { // ends when the listener is closed
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			go func() { // ends with the connection
				defer c.Close()
				for in := bufio.NewReader(c); ; {
					line, err := in.ReadString('\n')
					if err != nil {
						return
					}
					lines <- line
					_, _ = io.WriteString(c, "heard\n") // who has strayed does not listen
				}
			}()
		}
	}()
	return ln.Addr().String(), lines
}

// TestStray: what was said on a connection that broke comes all the same, and behind
// what was said on the next. How late is drawn, so it may take some tries.
func TestStray(t *testing.T) {
	server, heard := diary(t)
	n := New(1, func(net.Conn) (int, bool) { return 0, true })
	gate := n.Gate(t, 1, server)
	dial := func() net.Conn {
		c, err := net.Dial("tcp", gate)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		return c
	}
	for try := range 20 {
		old := dial()
		lift := n.Impose(oneWay(0, Effect{Stray: 1}))
		say(t, old, "old\n")
		ended(t, old)
		lift()
		fresh := dial()
		say(t, fresh, "new\n")
		hear(t, fresh, "heard\n")
		first, second := <-heard, <-heard
		if first == "new\n" && second == "old\n" {
			cluster.Poll(t, cluster.OpTimeout, "it to be counted", func() error {
				if got := n.Counts().Overtaken; got == 0 {
					return fmt.Errorf("nothing was overtaken, they say, after try %d", try+1)
				}
				return nil
			})
			return
		}
	}
	t.Error("nothing came behind what was said later")
}

// TestUnheard: a request has arrived, and who asked loses the connection in place of an answer.
func TestUnheard(t *testing.T) {
	server, heard := diary(t)
	n := New(1, func(net.Conn) (int, bool) { return 0, true })
	c, err := net.Dial("tcp", n.Gate(t, 1, server))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	defer n.Impose(oneWay(1, Effect{Unheard: 1}))()
	say(t, c, "request\n")
	ended(t, c)
	if got := <-heard; got != "request\n" || n.Counts().Unheard != 1 {
		t.Errorf("%q has arrived, and %+v", got, n.Counts())
	}
}

// TestOneIsLookedForAtATime: however many dial, and dial again.
func TestOneIsLookedForAtATime(t *testing.T) {
	var looking atomic.Int32
	n := New(1, func(net.Conn) (int, bool) {
		defer looking.Add(-1)
		if looking.Add(1) > 1 {
			t.Error("two are looked for at a time")
		}
		time.Sleep(time.Millisecond)
		return 0, true
	})
	gate := n.Gate(t, 1, echo(t))
	var dialling sync.WaitGroup
	for range 20 {
		dialling.Go(func() {
			c, err := net.Dial("tcp", gate)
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
	n := New(1, func(net.Conn) (int, bool) { return 0, false })
	c, err := net.Dial("tcp", n.Gate(t, 1, echo(t)))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ended(t, c)
}
