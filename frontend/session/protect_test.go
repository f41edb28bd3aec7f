package session

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"coordd/resp"
)

// elsewhere is a listener whose connections say that they come from an address.
type elsewhere struct {
	net.Listener
	from string
}

type farConn struct {
	net.Conn
	from string
}

func (l elsewhere) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	return farConn{nc, l.from}, err
}

func (c farConn) RemoteAddr() net.Addr { return farAddr(c.from) }

type farAddr string

func (farAddr) Network() string  { return "tcp" }
func (a farAddr) String() string { return string(a) }

// While nobody is asked for a password, who comes from elsewhere is told why
// and turned away before anything that it sends is looked at.
func TestProtectedMode(t *testing.T) {
	for _, c := range []struct {
		from      string
		protected bool
		denied    bool
	}{
		{"192.0.2.7:4711", true, true},
		{"[2001:db8::7]:4711", true, true},
		{"169.254.0.1:1", true, true},
		{"[fe80::1%eth0]:1", true, true},
		{"who knows", true, true},
		{"192.0.2.7:4711", false, false},
		{"127.0.0.1:4711", true, false},
		{"127.8.9.10:4711", true, false},
		{"[::1]:4711", true, false},
		{"[::ffff:127.0.0.1]:4711", true, false},
	} {
		r := newRig(t, 1)
		protected := c.protected
		r.host.ProtectedMode = protected
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		server := resp.NewServer(elsewhere{ln, c.from}, resp.Limits{}, r.handler)
		served := make(chan error, 1)
		go func() { served <- server.Serve() }()
		nc, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		nc.SetDeadline(time.Now().Add(10 * time.Second))
		if !c.denied {
			io.WriteString(nc, "PING\r\n") // the other is told unasked
		}
		answer := make([]byte, 7)
		if _, err := io.ReadFull(nc, answer); err != nil {
			t.Errorf("%+v: %q %v", c, answer, err)
		}
		if c.denied {
			rest, err := io.ReadAll(nc)
			if text := string(answer) + string(rest); text != "-"+errProtected.Str+"\r\n" || err != nil {
				t.Errorf("%+v: %q %v", c, text, err)
			}
		} else if string(answer) != "+PONG\r\n" {
			t.Errorf("%+v: %q", c, answer)
		}
		nc.Close()
		server.Close()
		if err := <-served; err != nil {
			t.Error(err)
		}
		if n := server.Stats().TurnedAway; (n == 1) != c.denied {
			t.Errorf("%+v: %d turned away", c, n)
		}
	}
	if !strings.Contains(errProtected.Str, "'--protected-mode no'") {
		t.Error("the text names no way out")
	}
}
