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

func TestOverflowAvoidsAFailedNodeForSomeTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dials := map[string]int{}
		dial := func(_ context.Context, addr string) (net.Conn, error) {
			dials[addr]++
			if addr != "healthy" {
				return nil, io.EOF
			}
			own, _ := net.Pipe()
			return own, nil
		}
		m := &Monitor{cfg: Config{Dial: dial}, ctx: t.Context(), node: &node{addr: "full", ctx: t.Context()}}
		m.addrs.Store(&[]string{"full", "dead", "healthy"})
		r := &redirects{monitor: m, targets: map[string]*target{}}
		for round := 1; round <= 2; round++ {
			m.node.fullAt.Store(new(time.Now()))
			for range 64 {
				c, err := r.dial(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				c.Close()
			}
			if dials["dead"] != round {
				t.Errorf("dials after round %d: %v", round, dials)
			}
			time.Sleep(avoidFor + probeInterval/2) // it ends between two probes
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
			if avoided := other.sinceFailure() < avoidFor; avoided != wantLeft {
				t.Errorf("after the greeting %q, it is avoided: %v", greeting, avoided)
			}
		})
	}
}
