package arrival

import (
	"net"
	"testing"
	"time"
)

// congestedSocket returns the position of a connection whose client reads nothing.
func congestedSocket(t *testing.T, o *Order) *Conn {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	ln, err := o.Listen(inner, false)
	check(err)
	client, err := net.Dial("tcp", ln.Addr().String())
	check(err)
	nc, err := ln.Accept()
	check(err)
	t.Cleanup(func() { ln.Close(); nc.Close(); client.Close() })
	ln.(*listener).acceptor.park()
	go func() {
		for reply := make([]byte, 1<<20); ; {
			if _, err := nc.Write(reply); err != nil {
				return
			}
		}
	}()
	_, err = client.Write([]byte("PING\r\n"))
	check(err)
	return o.Conn(nc)
}

func TestClientThatDoesNotReadDelaysNobody(t *testing.T) {
	for name, prepare := range map[string]func(*Conn){
		"unread input": func(*Conn) {},
		"serving":      func(c *Conn) { c.register(Changes) },
		"quitting":     func(c *Conn) { c.register(Changes); c.End(); c.Closing() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o, done := New(time.Hour), make(chan struct{})
			prepare(congestedSocket(t, o))
			go func() {
				o.Conn(nil).Begin(Observes)
				close(done)
			}()
			select {
			case <-done:
			case <-time.After(20 * time.Second):
				t.Error("the publisher is still waiting")
			}
		})
	}
}
