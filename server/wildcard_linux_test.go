package server_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/testwait"
	"coordd/server"
)

// Linux routes all of 127.0.0.0/8 to loopback, which gives the node several addresses.
func TestSingleNodeOnWildcardAddress(t *testing.T) {
	dir := t.TempDir()
	for _, host := range []string{"127.0.0.2", "127.0.0.3"} {
		srv := start(t, server.Config{Dir: dir, Listener: listen(t, ":0")})
		db := connect(t, redis.Options{Addr: host + ":" + port(srv.Addr())})
		must(t, db.Incr(t.Context(), "starts").Err())
		if peer := db.ConfigGet(t.Context(), "peer-addr").Val()["peer-addr"]; !strings.HasPrefix(peer, "127.0.0.1:") {
			t.Errorf("the peer port is on %q", peer)
		}
		for _, line := range []string{"CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES", "SENTINEL MASTERS", "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"} {
			if got := fmt.Sprint(runLine(db, line).Val()); !strings.Contains(got, host) || strings.Contains(got, "127.0.0.1") {
				t.Errorf("%s through %s: %s", line, host, got)
			}
		}
		must(t, srv.Close())
	}

	const secret = "Zq3vN8xLp0Tg7RkW2mYc"
	first := start(t, server.Config{Dir: dir, Listener: listen(t, ":0"), Advertise: "127.0.0.4:0", PeerAdvertise: "127.0.0.4:0", ClusterSecret: secret})
	db := dial(t, start(t, server.Config{Join: []string{first.PeerAddr()}, ClusterSecret: secret}))
	testwait.Until(t, "the second node to have the data and the first one's address", func() bool {
		return db.Get(t.Context(), "starts").Val() == "2" && strings.Contains(db.ClusterNodes(t.Context()).Val(), first.Addr())
	})
}
