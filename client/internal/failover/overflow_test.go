package failover

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestOverflowConnectionClosesOnlyWhenIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own, server := net.Pipe()
		dial := func(context.Context, string) (net.Conn, error) { return own, nil }
		other := &target{monitor: &Monitor{cfg: Config{Dial: dial}}, node: &node{ctx: t.Context()}}
		c, err := other.dialOverflow(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(time.Hour, func() { _, _ = io.WriteString(server, "+OK\r\n") })
		if _, err := c.Read(make([]byte, 16)); err != nil {
			t.Fatalf("a blocked command has failed: %v", err)
		}
		answered := time.Now()
		_, _ = io.ReadAll(server)
		if idle := time.Since(answered); idle != overflowIdle || other.waiting.Load() != 0 {
			t.Errorf("closed after %v, and %d connections have the node probed", idle, other.waiting.Load())
		}
	})
}
