package server_test

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server"
	"coordd/server/servertest"
	"coordd/server/standalone"
)

func TestNoClientPortRefusesEveryOtherWayIn(t *testing.T) {
	short.Skip(t)
	configs := []server.Config{{Addr: anyPort}, {Listener: listen(t, anyPort)}, {ClusterListener: listen(t, anyPort)}, {Advertise: "db:1"}}
	for name, value := range map[string]string{"port": "1", "bind": "127.0.0.1", "tls-port": "1", "cluster-port": "1", "cluster-tls-port": "1", "sentinel-port": "1", "sentinel-tls-port": "1", "unixsocket": "s"} {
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
	short.Skip(t)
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
	short.Skip(t)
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

func backUp(ctx context.Context, srv *server.Server, file io.Writer) error {
	// doc: backup-go
	conn, err := srv.Dial(ctx, "", "")
	if err != nil {
		return err
	}
	defer conn.Close()
	fmt.Fprint(conn, "DUMPALL STREAM\r\n") // with a password, send AUTH first and read its reply
	for r := bufio.NewReader(conn); ; {
		line, err := r.ReadString('\n')
		if err != nil || line == "+OK\r\n" {
			return err
		}
		var size int64
		if _, err := fmt.Sscanf(line, "$%d", &size); err != nil {
			return errors.New(line) // an error reply
		}
		if _, err := io.CopyN(file, r, size); err != nil {
			return err
		}
		r.Discard(len("\r\n"))
	}
	// end
}

func TestAProgramWithoutClientPortsFollowsTheAdvice(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := servertest.StartCluster(t, 3, func(cfg *server.Config) { cfg.NoClientPort = true })
	srv, dead := c.Nodes[0].Server(), c.Nodes[2].Server()
	db := dial(t, srv)
	expect(t, runLine(db, "SET k v"), "OK")
	c.Nodes[2].Kill()
	var status string
	testwait.Until(t, "the advice", func() bool {
		status, _ = runLine(db, "CLUSTER STATUS").Text()
		return strings.Contains(status, "CLUSTER FORGET "+dead.ID())
	})
	if strings.Contains(status, "127.0.0.1:0") || !strings.Contains(status, "node "+dead.PeerAddr()+" is unreachable") {
		t.Errorf("the status does not name nodes by their peer addresses: %s", status)
	}
	c.AddNode()
	testwait.Until(t, "the removal", func() bool { return runLine(db, "CLUSTER FORGET "+dead.ID()).Err() == nil })

	var file bytes.Buffer
	must(t, backUp(t.Context(), srv, &file))
	_, err := standalone.CheckBackup(&file)
	must(t, err)
}
