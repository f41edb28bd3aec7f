package resp

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// markingServer answers each command with whether it is marked. MARK marks the input.
func markingServer(t *testing.T, requestMemory int) (net.Conn, *bufio.Scanner) {
	ln := &brokenListener{conn: make(chan net.Conn), closed: make(chan struct{})}
	s := NewServer(ln, Limits{}, &player{serve: func(c *Conn, cmds []Command) {
		c.SetAuthenticated(true)
		for _, cmd := range cmds {
			if cmd.Args[0] == "MARK" {
				c.MarkInput()
			}
			c.Write(Simple(fmt.Sprint(c.InputMarked())).Append(nil, RESP2))
		}
	}})
	s.RequestMemory = func() int { return requestMemory }
	runServer(t, s)
	conn, accepted := net.Pipe()
	ln.conn <- accepted
	replies := bufio.NewScanner(conn)
	go conn.Write(AppendCommand(nil, "AUTH"))
	replies.Scan()
	return conn, replies
}

func TestMarkCoversWhatWasSentBeforeTheReplies(t *testing.T) {
	for name, c := range map[string]struct {
		commands, size, memory int
		gap                    time.Duration // between them
	}{
		"small commands":          {commands: 5000, size: 10, memory: 64 << 20},
		"large commands":          {commands: 10, size: 3 * readSize, memory: 64 << 20},
		"slow network":            {commands: 5, size: readSize, memory: 64 << 20, gap: 100 * time.Millisecond},
		"no memory to read ahead": {commands: 2000, size: 1000, memory: 256 << 10},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				conn, replies := markingServer(t, c.memory)
				var sending sync.WaitGroup
				sending.Go(func() {
					conn.Write(AppendCommand(nil, "MARK"))
					for range c.commands {
						conn.Write(AppendCommand(nil, "SET", strings.Repeat("x", c.size)))
						time.Sleep(c.gap) // simulates the pace of the client
					}
				})
				for i := range 1 + c.commands {
					if !replies.Scan() || replies.Text() != "+true" {
						t.Fatalf("command %d: got %q, want it marked", i, replies.Text())
					}
				}
				sending.Wait()
				conn.Write(AppendCommand(nil, "LATER"))
				if !replies.Scan() || replies.Text() != "+false" {
					t.Errorf("a later command got %q, want it unmarked", replies.Text())
				}
			})
		})
	}
}

func TestMarkEndsWhileAClientKeepsSending(t *testing.T) {
	for name, c := range map[string]struct {
		size, memory, most int
		gap                time.Duration
	}{
		"trickle": {size: 10, memory: 64 << 20, gap: time.Millisecond, most: 20},
		"stream":  {size: 1000, memory: 64 << 20, gap: time.Millisecond / 10, most: 10_100},
		"flood":   {size: 8 << 10, memory: 1 << 20, most: (maxMarkBytes + 1<<20) / (8 << 10)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				conn, replies := markingServer(t, c.memory)
				var sending sync.WaitGroup
				defer sending.Wait()
				defer conn.Close()
				sending.Go(func() {
					_, err := conn.Write(AppendCommand(nil, "MARK"))
					for set := AppendCommand(nil, "SET", strings.Repeat("x", c.size)); err == nil; time.Sleep(c.gap) { // simulates its pace
						_, err = conn.Write(set)
					}
				})
				for i := 0; replies.Scan() && i <= c.most; i++ {
					if replies.Text() == "+false" {
						return
					}
				}
				t.Errorf("the mark has not ended within %d commands", c.most)
			})
		})
	}
}
