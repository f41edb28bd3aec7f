package failover

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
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

func TestAFullTargetIsNotLeft(t *testing.T) {
	for greeting, wantLeft := range map[string]bool{"-ERR max number of clients reached\r\n": false, "": true} {
		synctest.Test(t, func(t *testing.T) {
			dial := func(context.Context, string) (net.Conn, error) {
				own, server := net.Pipe()
				go io.Copy(io.Discard, server) // it stays open, since a closed pipe, unlike a socket, takes no deadlines
				go io.WriteString(server, greeting)
				return own, nil
			}
			m := &Monitor{cfg: Config{Dial: dial}, ctx: t.Context(), node: &node{ctx: t.Context()}}
			other := newTarget(m, "other:6379", redis.Options{})
			used := other.current()
			other.waiting.Add(1)
			time.Sleep(2 * maxProbeTimeout) // for some probes
			if cause := context.Cause(used.ctx); (cause != nil) != wantLeft {
				t.Errorf("after the greeting %q, the reason to leave is %v", greeting, cause)
			}
		})
	}
}
