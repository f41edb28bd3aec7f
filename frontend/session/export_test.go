package session

import (
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// slowConn takes delay for each flush.
type slowConn struct {
	delay          time.Duration
	killed         chan struct{}
	buffered, peak int
}

func (c *slowConn) Write(p []byte) {
	c.buffered += len(p)
	c.peak = max(c.peak, c.buffered)
}

func (c *slowConn) Kill() { close(c.killed) }

func (c *slowConn) Flush() error {
	select {
	case <-c.killed:
		return net.ErrClosed
	case <-time.After(c.delay):
		c.buffered = 0
		return nil
	}
}

func TestStreamWaitsForSlowClientsAndDropsStalledOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for delay, want := range map[time.Duration]error{streamStallTimeout / 2: nil, 2 * streamStallTimeout: errStreamStalled} {
			conn := &slowConn{delay: delay, killed: make(chan struct{})}
			if _, err := (streamWriter{conn}).Write(make([]byte, 10*streamChunk)); !errors.Is(err, want) || conn.peak != streamChunk {
				t.Errorf("delay %v: error %v, want %v; %d bytes buffered", delay, err, want, conn.peak)
			}
		}
	})
}
