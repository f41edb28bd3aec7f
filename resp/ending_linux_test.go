package resp

import (
	"net"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/testwait"
)

// The reply fits in the server's socket, but not in the client's.
func TestLateInputResetsNoReplies(t *testing.T) {
	reply := strings.Repeat("x", 1<<20)
	s, p := serving(t, Limits{}, func(c *Conn, _ []Command) {
		c.SetAuthenticated(true)
		_ = c.NetConn().(*net.TCPConn).SetWriteBuffer(4 << 20)
		c.Write([]byte(reply))
		c.End(time.Hour)
	})
	client := connect(t, s)
	say(t, client, "GET\r\n")
	testwait.Until(t, "the end of the session", func() bool { return p.ended() == 1 })
	time.Sleep(5 * lingerIdle) // the client is slow
	say(t, client, "LATE\r\n")
	if heard := hears(t, client); heard != reply {
		t.Errorf("got %d bytes of the reply's %d", len(heard), len(reply))
	}
}

func TestEndedConnectionGivesUpItsPlace(t *testing.T) {
	s, p := serving(t, Limits{MaxClients: 1}, func(c *Conn, _ []Command) {
		c.SetAuthenticated(true)
		c.Write([]byte("+OK\r\n"))
	})
	for i := range 20 {
		if reply, err := connect(t, s).Do("PING"); err != nil || reply.Str != "OK" {
			t.Fatalf("client %d got %q, %v", i, reply.Str, err)
		}
		<-p.opened()[i].End(time.Hour)
	}
}
