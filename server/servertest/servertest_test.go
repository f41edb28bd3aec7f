package servertest_test

import (
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"go.uber.org/goleak"

	"coordd/internal/testing/short"
	"coordd/server"
	"coordd/server/servertest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestFailover(t *testing.T) {
	cluster := servertest.StartCluster(t, 3, servertest.WithSetting("request-timeout", "1m"))
	for want := int64(1); want <= 2; want++ {
		killed := cluster.KillLeader()
		db := redis.NewClient(&redis.Options{Addr: cluster.Leader().Addr(), ReadTimeout: time.Minute})
		defer db.Close()
		if got, err := db.Incr(t.Context(), "failovers").Result(); got != want {
			t.Fatalf("got %d, %v, want %d", got, err, want)
		}
		killed.Restart()
	}
}

func TestRestartKeepsAddressAndData(t *testing.T) {
	n := servertest.Start(t, func(cfg *server.Config) { cfg.Password, cfg.Addr = "pw", "127.0.0.1:6379" })
	addr := n.Addr()
	db := redis.NewClient(&redis.Options{Dialer: n.Dial, Password: "pw", ReadTimeout: time.Minute})
	defer db.Close()
	for i, stop := range []func(){n.Stop, n.Kill, func() {}} {
		stop()
		n.Restart()
		if got, err := db.Incr(t.Context(), "k").Result(); got != int64(i+1) || n.Addr() != addr {
			t.Fatalf("restart %d: got %d, %v at %s", i, got, err, n.Addr())
		}
	}
}

func TestWholeClusterRestartsOneByOne(t *testing.T) {
	cluster := servertest.StartCluster(t, 3)
	for _, n := range cluster.Nodes {
		n.Kill()
	}
	for _, n := range cluster.Nodes {
		n.Restart()
	}
	if addr := cluster.Leader().Addr(); !slices.Contains(cluster.Addrs(), addr) {
		t.Errorf("leader %s is not in %v", addr, cluster.Addrs())
	}
}

func TestKillEndsCommandsThatWaitForALeader(t *testing.T) {
	short.Skip(t)
	cluster := servertest.StartCluster(t, 2, servertest.WithSetting("request-timeout", "2m"))
	cluster.Nodes[1].Kill()
	// The first round waits in Raft. By the second, the node's lease on its ACL users has expired,
	// and commands wait for that. The sleeps let them start; a correct node passes either way.
	for _, pause := range []time.Duration{1200 * time.Millisecond, 200 * time.Millisecond} {
		for _, command := range []string{"SUBSCRIBE news", "BLPOP list 0", "SET k v", "GET k", "ACL SETUSER u", "SENTINEL FAILOVER mymaster"} {
			conn, err := cluster.Nodes[0].Dial(t.Context(), "", "")
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if _, err := conn.Write([]byte(command + "\r\n")); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(pause)
	}
	began := time.Now()
	cluster.Nodes[0].Kill()
	if time.Since(began) > time.Minute {
		t.Error("Kill waited for request-timeout")
	}
}
