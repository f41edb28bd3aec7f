package server_test

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testwait"
	"coordd/server"
	"coordd/server/servertest"
)

func TestNoClientPortRefusesEveryOtherWayIn(t *testing.T) {
	configs := []server.Config{{Addr: anyPort}, {Listener: listen(t, anyPort)}, {ClusterListener: listen(t, anyPort)}, {Advertise: "db:1"}}
	for name, value := range map[string]string{"port": "1", "bind": "127.0.0.1", "tls-port": "1", "cluster-port": "1", "cluster-tls-port": "1", "unixsocket": "s"} {
		configs = append(configs, server.Config{Settings: map[string]string{name: value}})
	}
	for _, cfg := range configs {
		cfg.NoClientPort, cfg.Ephemeral = true, true
		if _, err := server.Start(t.Context(), cfg); !errors.Is(err, server.ErrInvalidConfig) || !strings.Contains(err.Error(), "NoClientPort conflicts") {
			t.Errorf("%+v: %v", cfg, err)
		}
	}
}

func TestNoClientPortKeepsDataAndPeerPort(t *testing.T) {
	cfg := server.Config{NoClientPort: true, Dir: t.TempDir(), HTTPAddr: anyPort, DNSAddr: anyPort}
	peerAddr := ""
	for _, want := range []string{"1", "2"} {
		srv, err := server.Start(t.Context(), cfg)
		must(t, err)
		expect(t, runLine(dial(t, srv), "INCR n"), want)
		awaitPage(t, srv, "/api/cluster", srv.ID())
		peerAddr = cmp.Or(peerAddr, srv.PeerAddr())
		if srv.Addr() != "" || srv.ClusterAddr() != "" || peerAddr == "" || srv.PeerAddr() != peerAddr {
			t.Errorf("addresses %q, %q and %q", srv.Addr(), srv.ClusterAddr(), srv.PeerAddr())
		}
		must(t, srv.Close())
	}
}

func TestDiscoveryAvoidsALeaderWithoutClientPort(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	c := servertest.StartCluster(t, 1, servertest.Ephemeral(), servertest.WithSetting("redirect", "yes"), func(cfg *server.Config) { cfg.NoClientPort = true })
	open := c.AddNode(func(cfg *server.Config) { cfg.NoClientPort = false })
	plain := connect(t, redis.Options{Addr: open.Addr()})
	testwait.Until(t, "the node stands in", func() bool { return strings.HasPrefix(fmt.Sprint(runLine(plain, "ROLE").Val()), "[master") })
	for _, db := range []redis.UniversalClient{
		redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{open.Addr()}}),
		redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: []string{open.Addr()}}),
	} {
		must(t, errors.Join(db.Set(ctx, "k", "v", 0).Err(), db.Close()))
	}
	for _, line := range []string{"CLUSTER NODES", "CLUSTER SLOTS", "CLUSTER SHARDS", "SENTINEL REPLICAS mymaster", "SENTINEL SENTINELS mymaster"} {
		if reply, err := runLine(plain, line).Result(); err != nil || strings.Contains(fmt.Sprint(reply), c.Nodes[0].Server().ID()) {
			t.Errorf("%s: %v, %v", line, reply, err)
		}
	}
	expect(t, runLine(dial(t, c.Nodes[0].Server()), "GET k"), "v")
}
