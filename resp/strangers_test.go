package resp

import (
	"net"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/testwait"
)

// refusing answers as a server does that asks for a password.
func refusing(c *Conn, cmds []Command) {
	for _, cmd := range cmds {
		if cmd.Args[0] == "AUTH" {
			c.SetAuthenticated(true)
			c.Write(OK.Append(nil, RESP2))
			continue
		}
		c.Write(Error("NOAUTH Authentication required.").Append(nil, RESP2))
	}
}

// Whoever knows the password gets in though strangers have taken every place, and
// is not sent away for others.
func TestStrangersMakeRoom(t *testing.T) {
	const places = 20
	s, _ := serving(t, Limits{MaxClients: places}, refusing)
	member := connect(t, s)
	if r, err := member.Do("AUTH", "p"); err != nil || r.IsError() {
		t.Fatal(r, err)
	}
	for range 3 * places {
		connect(t, s)
	}
	for range places - 1 {
		c := connect(t, s)
		if r, err := c.Do("AUTH", "p"); err != nil || r.IsError() {
			t.Fatalf("a client with the password: %v, %v", r, err)
		}
	}
	if r, err := member.Do("AUTH", "p"); err != nil || r.IsError() {
		t.Errorf("the first client: %v, %v", r, err)
	}
	if heard := hears(t, connect(t, s)); !strings.Contains(heard, "max number of clients") {
		t.Errorf("one more than there may be heard %q", heard)
	}
}

// A stranger that sends a lot and reads nothing holds little.
func TestStrangersThatDoNotRead(t *testing.T) {
	s, p := serving(t, Limits{UnauthMaxCommands: 1 << 30}, refusing)
	c := connect(t, s)
	c.nc.(*net.TCPConn).SetReadBuffer(1 << 10)
	go func() {
		for flood, err := []byte(strings.Repeat("a\n", 1<<20)), error(nil); err == nil; {
			_, err = c.nc.Write(flood)
		}
	}()
	testwait.Until(t, "a connection", func() bool { return len(p.opened()) > 0 })
	conn, before := p.opened()[0], uint64(0)
	testwait.Until(t, "the server to take no more", func() bool {
		time.Sleep(100 * time.Millisecond)
		read := s.Stats().BytesIn
		still := read == before
		before = read
		return still && conn.OutputBuffer() > 0
	})
	if held := conn.OutputBuffer(); held > 40*strangerPiece {
		t.Errorf("%d bytes wait for it", held)
	}
	conn.watch.mu.Lock()
	defer conn.watch.mu.Unlock()
	if n := len(conn.watch.ahead); n > strangerAhead+readSize {
		t.Errorf("%d bytes were read ahead", n)
	}
}

func TestStrangersMaySayOnlySoMuch(t *testing.T) {
	s, _ := serving(t, Limits{UnauthMaxCommands: 5}, refusing)
	c := connect(t, s)
	for range 4 {
		if r, err := c.Do("PING"); err != nil || !strings.HasPrefix(r.Str, "NOAUTH") {
			t.Fatal(r, err)
		}
	}
	say(t, c, "PING\r\n")
	if heard := hears(t, c); heard != "-NOAUTH Authentication required.\r\n-ERR Protocol error: too many commands before authentication\r\n" {
		t.Errorf("heard %q", heard)
	}
	c = connect(t, s)
	for i := range 20 {
		if r, err := c.Do("AUTH", "p"); err != nil || r.IsError() {
			t.Fatalf("command %d of a client that has logged in: %v, %v", i, r, err)
		}
	}
}
