package server_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/short"
	"coordd/server"
	"coordd/server/servertest"
)

func dialLocal(t *testing.T, node client.LocalNode, cfg client.DialConfig) *client.Client {
	t.Helper()
	db, err := client.DialLocal(t.Context(), node, cfg)
	must(t, err)
	t.Cleanup(func() { db.Close() })
	return db
}

func TestLocalClientSeesAllGroupsDespiteRedirects(t *testing.T) {
	short.Keep(t)
	ctx := t.Context()
	cluster := servertest.StartCluster(t, 2, servertest.WithSetting("groups", "2"),
		servertest.WithSetting("redirect", "yes"), servertest.WithSetting("requirepass", "secret"))
	for _, node := range cluster.Nodes {
		db := dialLocal(t, node, client.DialConfig{Password: "secret"})
		var keys []string
		for i := range 16 {
			keys = append(keys, fmt.Sprint("key", i))
			must(t, db.Incr(ctx, keys[i]).Err())
		}
		if size, deleted := db.DBSize(ctx), db.Del(ctx, keys...); size.Val() != 16 || deleted.Val() != 16 {
			t.Errorf("%v; %v", size, deleted)
		}
	}
}

// lossyNode loses the reply to the first INCR.
type lossyNode struct {
	*server.Server
	lost atomic.Bool
}

func (n *lossyNode) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := n.Server.Dial(ctx, network, addr)
	return lossyConn{conn, &n.lost}, err
}

type lossyConn struct {
	net.Conn
	lost *atomic.Bool
}

func (c lossyConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if bytes.Contains(b, []byte("incr")) && !c.lost.Swap(true) {
		c.Read(make([]byte, 1))
		c.Close()
	}
	return n, err
}

func TestLocalClientAppliesItsFirstWriteOnce(t *testing.T) {
	short.Keep(t)
	node := &lossyNode{Server: start(t, server.Config{})}
	if got := dialLocal(t, node, client.DialConfig{}).Incr(t.Context(), "n"); got.Val() != 1 || !node.lost.Load() {
		t.Errorf("%v; reply lost: %v", got, node.lost.Load())
	}
}

func TestLocalClientErrors(t *testing.T) {
	short.Keep(t)
	srv := start(t, server.Config{Password: "secret"})
	for want, cfg := range map[string]client.DialConfig{
		"NOAUTH": {}, "WRONGPASS": {Password: "wrong"}, "TLS": {TLS: &tls.Config{}}, "Dialer": {Dialer: srv.Dial}, "DB": {DB: -1},
	} {
		if _, err := client.DialLocal(t.Context(), srv, cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	db := dialLocal(t, srv, client.DialConfig{Password: "secret"})
	must(t, db.Incr(t.Context(), "n").Err())
	must(t, srv.Close())
	for _, err := range []error{db.Incr(t.Context(), "n").Err(), client.NewElection(db, "e", client.ElectionConfig{}).Run(t.Context(), nil)} {
		if !errors.Is(err, redis.ErrClosed) || !strings.Contains(err.Error(), "node has stopped") {
			t.Errorf("after Close: %v", err)
		}
	}
}

func TestCanceledWaiterIsNeverGranted(t *testing.T) {
	ctx, srv := t.Context(), start(t, server.Config{Groups: 2})
	admin := dialLocal(t, srv, client.DialConfig{})
	lease, err := client.Grant(ctx, admin, client.LeaseConfig{TTL: time.Minute})
	must(t, err)
	defer lease.Revoke()
	for _, db := range []client.Doer{dialLocal(t, srv, client.DialConfig{}), dial(t, srv)} {
		for i, cfg := range []client.LockConfig{{}, {Shared: true}, {Permits: 2}, {Lease: lease}} {
			name := fmt.Sprintf("%T %d", db, i)
			must(t, admin.Do(ctx, "LOCK", name, "first", 600000).Err())
			waiting, cancel := context.WithCancel(ctx)
			var canceled time.Time
			go func() {
				defer cancel()
				for ctx.Err() == nil && !strings.Contains(fmt.Sprint(admin.Do(ctx, "LOCKINFO", name).Val()), "waiting:1") {
					time.Sleep(time.Millisecond)
				}
				canceled = time.Now()
			}()
			if _, err := client.Acquire(waiting, db, name, cfg); !errors.Is(err, context.Canceled) {
				t.Fatal(err)
			}
			if time.Since(canceled) >= 500*time.Millisecond {
				continue // the machine stalled, and Acquire stopped waiting for its withdrawal
			}
			// In one entry, so that the waiter has no time to release a grant.
			pipe := admin.Pipeline()
			pipe.Do(ctx, "UNLOCK", name, "first")
			pipe.Do(ctx, "LOCK", name, "next", 600000)
			if _, err := pipe.Exec(ctx); err != nil {
				t.Errorf("%s: the lock is not free: %v", name, err)
			}
		}
	}
}

func TestLocalClientUnderSynctest(t *testing.T) {
	short.Keep(t)
	for _, clientFirst := range []bool{true, false} { // nothing may be shared between bubbles
		synctest.Test(t, func(t *testing.T) {
			srv, err := server.Start(t.Context(), server.Config{Ephemeral: true, NoClientPort: true})
			must(t, err)
			defer srv.Close()
			db := dialLocal(t, srv, client.DialConfig{})
			lock, err := client.Acquire(t.Context(), db, "lock", client.LockConfig{})
			must(t, err)
			ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
			defer cancel()
			if _, err := client.Acquire(ctx, db, "lock", client.LockConfig{}); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("a second Acquire: %v", err)
			}
			must(t, lock.Unlock())

			// No goroutine of a leader or a candidate may outlive the bubble.
			ctx, cancel = context.WithCancel(t.Context())
			var candidates sync.WaitGroup
			for range 3 {
				candidates.Go(func() {
					client.NewElection(db, "e", client.ElectionConfig{}).Run(ctx, func(ctx context.Context, _ *client.Lock) error {
						<-ctx.Done()
						return nil
					})
				})
			}
			time.Sleep(time.Second)
			cancel()
			candidates.Wait()
			if clientFirst {
				db.Close()
			}
		})
	}
}
