package client_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/testrig/cluster"
)

// tinyClients returns a client of each kind, with one connection in each pool. Each logs in as the
// user of its name. "tls" works only with its TLSConfig, and "dialer" only with its Dialer.
func tinyClients(t *testing.T, n *cluster.Node) map[string]redis.UniversalClient {
	options := func(user string) *redis.UniversalOptions {
		n.Do(t, "ACL", "SETUSER", user, "on", ">secret", "~*", "&*", "+@all")
		return &redis.UniversalOptions{
			Addrs: []string{n.Addr}, MasterName: "mymaster", Username: user, Password: "secret", DB: 3,
			PoolSize: 1, PipelinePoolSize: 1, ReadTimeout: time.Hour,
		}
	}
	tlsAddr, tlsConfig := tlsProxy(t, n.Addr)
	secure, dialing, ring := options("tls").Simple(), options("dialer").Simple(), options("ring")
	secure.Addr, secure.TLSConfig = tlsAddr, tlsConfig
	dialing.Addr, dialing.Dialer = tlsAddr, (&tls.Dialer{Config: tlsConfig}).DialContext
	sentinel := options("sentinel").Failover()
	sentinel.Dialer = new(lossyProxy).dial // rules out the standby
	all := map[string]redis.UniversalClient{
		"tls": redis.NewClient(secure), "dialer": redis.NewClient(dialing),
		"sentinel": redis.NewFailoverClient(sentinel), "cluster": redis.NewClusterClient(options("cluster").Cluster()),
		"ring": redis.NewRing(&redis.RingOptions{
			Addrs: map[string]string{"one": n.Addr}, Username: ring.Username, Password: ring.Password, DB: ring.DB,
			PoolSize: 1, PipelinePoolSize: 1, ReadTimeout: time.Hour,
		}),
	}
	for _, db := range all {
		t.Cleanup(func() { db.Close() })
	}
	return all
}

// tlsProxy serves target over TLS, with the certificate of httptest.
func tlsProxy(t *testing.T, target string) (addr string, config *tls.Config) {
	issuer := httptest.NewTLSServer(nil)
	issuer.Close()
	listener := must[net.Listener](t)(tls.Listen("tcp", "127.0.0.1:0", issuer.TLS))
	t.Cleanup(func() { listener.Close() })
	relay := func(to, from net.Conn) {
		io.Copy(to, from)
		to.Close()
	}
	go func() {
		for {
			front, err := listener.Accept()
			if err != nil {
				return
			}
			if back, err := net.Dial("tcp", target); err == nil {
				go relay(front, back)
				go relay(back, front)
			}
		}
	}()
	return listener.Addr().String(), issuer.Client().Transport.(*http.Transport).TLSClientConfig
}

// forEach runs a subtest for each client, all at once.
func forEach(t *testing.T, clients map[string]redis.UniversalClient, test func(t *testing.T, kind string, db redis.UniversalClient)) {
	var all sync.WaitGroup
	for kind, db := range clients {
		all.Go(func() { t.Run(kind, func(t *testing.T) { test(t, kind, db) }) })
	}
	all.Wait()
}

// awaitConnections waits until a user has so many connections whose last command begins with command.
func awaitConnections(t *testing.T, n *cluster.Node, user, command string, want int) {
	t.Helper()
	cluster.Poll(t, within, fmt.Sprintf("%d connections with cmd=%s", want, command), func() error {
		if got := connections(t, n, user, command); got != want {
			return fmt.Errorf("there are %d", got)
		}
		return nil
	})
}

func connections(t *testing.T, n *cluster.Node, user, command string) (count int) {
	for line := range strings.Lines(n.Do(t, "CLIENT", "LIST").Str) {
		if strings.Contains(line, " user="+user+" ") && strings.Contains(line, " cmd="+command) {
			count++
		}
	}
	return count
}

func awaitRenewal(t *testing.T, lock *client.Lock, ttl time.Duration) {
	t.Helper()
	later := time.Now().Add(ttl - ttl/10) // the deadline of a renewal that is sent now
	cluster.Poll(t, within, "renewals", func() error {
		if !lock.Deadline().After(later) {
			return fmt.Errorf("none yet; the lock has the error %v", lock.Err())
		}
		return nil
	})
}

func TestRedirectedRenewalsPassFullPools(t *testing.T) {
	t.Parallel()
	const ttl = time.Minute
	ctx := bounded(t)
	c := start(t, 3, "--redirect", "yes")
	leader := c.Leader(t)
	follower := c.Others(leader)[0]
	misled := redis.NewClusterClient(&redis.ClusterOptions{
		PoolSize: 1, PipelinePoolSize: -1,
		ClusterSlots: func(context.Context) ([]redis.ClusterSlot, error) {
			return []redis.ClusterSlot{{End: 16383, Nodes: []redis.ClusterNode{{Addr: follower.Addr}}}}, nil
		},
	})
	defer misled.Close()
	for i, db := range []redis.UniversalClient{dial(t, client.DialConfig{PoolSize: 1}, follower.Addr), misled} {
		lease := must[*client.Lease](t)(client.Grant(ctx, db, client.LeaseConfig{TTL: ttl, RenewInterval: 200 * time.Millisecond}))
		lock := must[*client.Lock](t)(client.Acquire(ctx, db, fmt.Sprint("door", i), client.LockConfig{Lease: lease}))
		go db.BLPop(ctx, 0, "empty")
		awaitConnections(t, leader, "default", "blpop", i+1)
		awaitRenewal(t, lock, ttl)
	}
}

func TestRenewalsPassFullPoolsUntilClose(t *testing.T) {
	t.Parallel()
	ctx, n := bounded(t), start(t, 1).Nodes[0]
	forEach(t, tinyClients(t, n), func(t *testing.T, kind string, db redis.UniversalClient) {
		const ttl = time.Minute
		lease := must[*client.Lease](t)(client.Grant(ctx, db, client.LeaseConfig{TTL: ttl, RenewInterval: 200 * time.Millisecond}))
		lock := must[*client.Lock](t)(client.Acquire(ctx, db, kind, client.LockConfig{Lease: lease}))
		cluster.Poll(t, within, "both pools to be full", func() error {
			if connections(t, n, kind, "blpop") == 2 {
				return nil
			}
			go db.Pipelined(ctx, func(p redis.Pipeliner) error { return p.BLPop(ctx, 0, "empty").Err() })
			return errors.New("one is not")
		})
		awaitRenewal(t, lock, ttl)
		if connections(t, n, kind, "") <= 2 {
			t.Error("the extra connections are another user's")
		}
		db.Close()
		later := time.Now().Add(ttl - ttl/10)
		awaitConnections(t, n, kind, "", 0)
		if lock.Deadline().After(later) {
			t.Error("the lock was renewed after Close")
		}
	})
}

func TestWaiterPastTheLimitGetsABusyLock(t *testing.T) {
	t.Parallel()
	n := start(t, 1).Nodes[0]
	clients := tinyClients(t, n)
	// Dozens of TLS handshakes would only cost time.
	delete(clients, "tls")
	delete(clients, "dialer")
	n.Do(t, "ACL", "SETUSER", "plain", "on", ">secret", "~*", "+@all")
	clients["plain"] = redis.NewClient(&redis.Options{Addr: n.Addr, PoolSize: 1, DB: 3, Username: "plain", Password: "secret"})
	n.Do(t, "ACL", "SETUSER", "dialed", "on", ">secret", "~*", "+@all")
	clients["dialed"] = dial(t, client.DialConfig{PoolSize: 1, DB: 3, Username: "dialed", Password: "secret"}, n.Addr)
	forEach(t, clients, func(t *testing.T, kind string, db redis.UniversalClient) {
		const standing = 30 // more than all slots and turns
		ctx := bounded(t)
		cfg := client.DialConfig{DB: 3}
		if kind == "cluster" {
			cfg.DB = 0
		}
		rival := dial(t, cfg, n.Addr)
		ended := make(chan error, standing)
		for i := range standing {
			must[any](t)(rival.Do(ctx, "LOCK", fmt.Sprint(kind, i), "rival", 3600000).Result())
			go func() {
				_, err := client.Acquire(ctx, db, fmt.Sprint(kind, i), client.LockConfig{})
				ended <- err
			}()
		}
		for range 4 {
			go keepBusy(ctx, rival, kind)
		}
		cluster.Poll(t, within, "the rivals to queue", func() error { return waitingFor(ctx, rival.Client, kind, 3) })
		must[*client.Lock](t)(client.Acquire(ctx, db, kind, client.LockConfig{}))
		db.Close()
		for range standing {
			if err := <-ended; !errors.Is(err, redis.ErrClosed) {
				t.Errorf("after Close, a waiter got %v", err)
			}
		}
		awaitConnections(t, n, kind, "", 0)
	})
}

func keepBusy(ctx context.Context, db client.Doer, name string) {
	for {
		lock, err := client.Acquire(ctx, db, name, client.LockConfig{})
		if err != nil {
			return
		}
		time.Sleep(100 * time.Millisecond) // the previous holder queues again meanwhile
		lock.Unlock()
	}
}
