package transport

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// A 64 MB write extends the deadline by 8 s. Small writes and snapshot chunks do not.
func TestLargeMessagesHaveTime(t *testing.T) {
	for _, c := range []struct {
		piece, pieces int
		given, want   time.Duration
	}{
		{1000, 1, RPCTimeout, RPCTimeout},
		{64 << 20, 1, RPCTimeout, RPCTimeout + 8*time.Second},
		{256 << 10, 40, 40 * RPCTimeout, 40 * RPCTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			ours, theirs := net.Pipe()
			defer theirs.Close()
			go func() {
				for b := make([]byte, 1<<20); ; {
					if _, err := theirs.Read(b); err != nil {
						return
					}
				}
			}()
			conn, began := &outboundConn{Conn: ours}, time.Now()
			defer conn.Close()
			err := conn.SetDeadline(began.Add(c.given))
			for range c.pieces {
				if err == nil {
					_, err = conn.Write(make([]byte, c.piece))
				}
			}
			if err != nil {
				t.Fatal(err)
			}
			_, err = conn.Read(make([]byte, 1))
			if took := time.Since(began); err == nil || took != c.want {
				t.Errorf("after %d times %d bytes an answer is waited for %v, want %v (%v)", c.pieces, c.piece, took, c.want, err)
			}
		})
	}
}

func TestARequestThatHasBegunMustGoOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		theirs, ours := net.Pipe()
		conn := &inboundConn{Conn: ours}
		go func() {
			for range 3 { // requests in two parts, long after one another
				time.Sleep(time.Hour)
				_, _ = theirs.Write([]byte("a"))
				time.Sleep(requestIdleTimeout - 1)
				_, _ = theirs.Write([]byte("b"))
				_, _ = io.ReadFull(theirs, make([]byte, 1))
			}
			_, _ = theirs.Write([]byte("a"))
		}()
		two := make([]byte, 2)
		for range 3 {
			if _, err := io.ReadFull(conn, two); err != nil {
				t.Fatal(err)
			}
			if _, err := conn.Write([]byte("c")); err != nil {
				t.Fatal(err)
			}
		}
		if n, err := io.ReadFull(conn, two); n != 1 || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("after half a request: %d, %v", n, err)
		}
		if _, err := conn.Read(two); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("after that: %v", err)
		}
	})
}
