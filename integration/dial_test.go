//go:build linux

package integration

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"coordd/client"
	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// outliveNode runs a counter, a blocked pop and a subscription through a fault of the client's
// node. Replies have no timeout, so only the client's probes can find the fault.
func outliveNode(t *testing.T, addrs []string, cfg client.DialConfig, fault func()) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cfg.ReadTimeout = -1
	db, err := client.Dial(ctx, addrs, cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	news := db.Subscribe(ctx, "app:news")
	defer news.Close()
	messages, popped, counted := news.Channel(), make(chan error, 1), make(chan error, 1)
	go func() { popped <- db.BLPop(ctx, 0, "app:list").Err() }()
	counting, faulty := make(chan struct{}), make(chan struct{})
	go func() { counted <- countThrough(ctx, db, counting, faulty) }()
	<-counting
	fault()
	began := time.Now()
	close(faulty)
	if err := <-counted; err != nil {
		t.Fatal(err)
	}
	t.Logf("writes resumed within %v", time.Since(began))
	if err := errors.Join(db.LPush(ctx, "app:list", "x").Err(), <-popped); err != nil {
		t.Error(err)
	}
	cluster.Poll(t, time.Minute, "a message", func() error {
		if err := db.Publish(ctx, "app:news", "x").Err(); err != nil || len(messages) == 0 {
			return errors.Join(err, errors.New("none has arrived"))
		}
		return nil
	})
}

// countThrough closes counting, and increments a counter until it has done so after faulty was closed.
func countThrough(ctx context.Context, db *client.Client, counting, faulty chan struct{}) error {
	close(counting)
	for want, last := int64(1), false; !last; want++ {
		select {
		case <-faulty:
			last = true
		default:
		}
		if got, err := db.Incr(ctx, "app:n").Result(); err != nil {
			return err
		} else if got != want {
			return errors.New("an increment was lost or applied twice")
		}
	}
	return nil
}

func TestDialOutlivesItsNode(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	t.Run("killed", func(t *testing.T) {
		t.Parallel()
		c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t)})
		rig.WaitKnown(t, c, 1)
		leader := c.Leader(t)
		outliveNode(t, []string{leader.Addr}, client.DialConfig{}, func() { leader.Kill(t) })
	})
	t.Run("frozen, with TLS and without SENTINEL", func(t *testing.T) {
		t.Parallel()
		c := rig.StartTLS(t, 3)
		c.Nodes[0].Do(t, strings.Fields("ACL SETUSER app on >pw ~app:* &app:* +@all -@admin -@dangerous")...)
		cfg := client.DialConfig{Username: "app", Password: "pw", TLS: c.CA.Client(t, c.Own)}
		outliveNode(t, c.Secure[:1], cfg, func() { c.Nodes[0].Pause(t) })
	})
	for name, rules := range map[string]string{"cut off": "+@all", "cut off, without CLUSTER or INFO": "+@read +@write +@pubsub -@dangerous"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, isolate := rig.StartBehindProxies(t, "--request-timeout", "10m")
			leader := c.Leader(t)
			leader.Do(t, strings.Fields("ACL SETUSER app on >pw ~app:* &app:* "+rules)...)
			addrs := []string{leader.Addr, c.Others(leader)[0].Addr}
			outliveNode(t, addrs, client.DialConfig{Username: "app", Password: "pw"}, func() { isolate(leader) })
		})
	}
}
