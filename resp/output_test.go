package resp

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/internal/testing/testwait"
)

// What may wait for a client depends on whether it has subscriptions.
func TestOutputLimitByClass(t *testing.T) {
	limits := Limits{Normal: OutputLimit{Hard: 10_000}, PubSub: OutputLimit{Hard: 1000}}
	for _, c := range []struct {
		subscribed bool
		bytes      int
		ends       bool
	}{
		{false, uncounted + 10_000, false}, {false, uncounted + 10_001, true}, {true, uncounted + 1000, false}, {true, uncounted + 1001, true},
	} {
		s, p := serving(t, limits, func(conn *Conn, cmds []Command) {
			conn.SetSubscriber(c.subscribed)
			bulk := Bulk(strings.Repeat("x", c.bytes-len("$10000\r\n\r\n"))).Append(nil, RESP2)
			bulk = append(bulk, strings.Repeat("\n", c.bytes-len(bulk))...) // to the byte
			conn.Write(bulk[:1])
			conn.Write(bulk[1:])
			if got := conn.OutputBuffer(); got != c.bytes && !c.ends {
				t.Errorf("%+v: %d bytes wait", c, got)
			}
		})
		client := connect(t, s)
		say(t, client, "PING\r\n")
		if c.ends {
			testwait.Until(t, "the connection to end", func() bool { return p.ended() == 1 })
		} else if reply, err := client.Receive(); err != nil || reply.Kind != BulkKind {
			t.Errorf("%+v: %v %v", c, reply.Kind, err)
		}
	}
}

// More than the soft limit may wait for a while, and not for longer, though
// nothing further is written.
func TestSoftOutputLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limits := Limits{PubSub: OutputLimit{Hard: 10_000, Soft: 100, SoftFor: 30 * time.Millisecond}}
		s, p, dial := servingPipes(t, limits, func(conn *Conn, cmds []Command) {
			conn.SetSubscriber(true)
			for range 3 { // sent in between: never for long
				conn.Write([]byte(strings.Repeat("x", uncounted+200)))
				if conn.Flush() != nil || !conn.out.over.IsZero() {
					t.Error("what has been sent still counts")
				}
			}
			conn.Write([]byte(strings.Repeat("x", uncounted+200)))
			<-conn.Gone() // nobody sends it
		})
		c := dial()
		say(t, c, "PING\r\n")
		if heard := hears(t, c); len(heard) != 3*(uncounted+200) {
			t.Errorf("received %d bytes, want the three flushed writes", len(heard))
		}
		testwait.Until(t, "the connection to end", func() bool { return p.ended() == 1 })
		if st := s.Stats(); st.Overruns != 1 {
			t.Errorf("%+v", st)
		}
	})
}

// Nobody looks again after a connection that has ended while too much waited for it.
func TestSoftOutputLimitOfTheDead(t *testing.T) {
	s, p := serving(t, Limits{PubSub: OutputLimit{Soft: 100, SoftFor: 10 * time.Millisecond}}, func(conn *Conn, cmds []Command) {
		conn.SetSubscriber(true)
		conn.Write([]byte(strings.Repeat("x", uncounted+200)))
		conn.Kill()
	})
	say(t, connect(t, s), "PING\r\n")
	testwait.Until(t, "the connection to end", func() bool { return p.ended() == 1 })
	testwait.Until(t, "the last look", func() bool {
		o := &p.opened()[0].out
		o.mu.Lock()
		defer o.mu.Unlock()
		return o.watch == nil
	})
}

func TestWriteNoCopyKeepsOrderAndItsBytes(t *testing.T) {
	served := make(chan struct{})
	s, _ := serving(t, Limits{}, func(conn *Conn, _ []Command) {
		defer close(served)
		lent := append(make([]byte, 0, 100), ":2\r\n"...)
		for _, digit := range []byte("25") {
			lent[1] = digit
			conn.Write([]byte(":1\r\n"))
			conn.WriteNoCopy(lent)
			conn.Write([]byte(":3\r\n"))
			if err := conn.Flush(); err != nil || lent[:cap(lent)][len(lent)] != 0 {
				t.Errorf("the lent buffer is %q (error: %v)", lent[:cap(lent)], err)
			}
		}
	})
	client := connect(t, s)
	say(t, client, "PING\r\n")
	for _, want := range []int64{1, 2, 3, 1, 5, 3} {
		if reply, err := client.Receive(); err != nil || reply.Int != want {
			t.Fatalf("got %d (error: %v), want %d", reply.Int, err, want)
		}
	}
	<-served // the last reply arrives before Flush returns, which fails once the server is closed
}
