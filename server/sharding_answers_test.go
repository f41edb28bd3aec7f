package server_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/testwait"
	"coordd/server/servertest"
)

func TestLeaseInfoInMultiIsCompleteOrRefused(t *testing.T) {
	t.Parallel()
	for groups, want := range map[int]string{1: "attached", 3: "CROSSSLOT 'lease|info'"} {
		db := startPlaced(t, 1, make([][]int, groups)).client(0)
		id := fmt.Sprint(runLine(db, "LEASE GRANT 60000").Val())
		must(t, runLine(db, "LEASE DO "+id+" SET attached 1").Err())
		multi := db.TxPipeline()
		info := multi.Do(t.Context(), "LEASE", "INFO", id)
		_, _ = multi.Exec(t.Context()) // info has the error
		if got := fmt.Sprint(info.Result()); !strings.Contains(got, want) {
			t.Errorf("with %d groups: %s", groups, got)
		}
	}
}

func TestReadOnlyClientsGetWholeTransactionsUntilAnOutage(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 3, make([][]int, 3), servertest.WithSetting("request-timeout", "5m"))
	keys := []string{"a", "b", "c", "d"}
	writer, reader := c.client(1), c.client(0).Conn()
	must(t, reader.ReadOnly(t.Context()).Err())
	setAll := func(value int) {
		must(t, runLine(writer, "MSET "+strings.Join(keys, fmt.Sprint(" ", value, " "))+fmt.Sprint(" ", value)).Err())
	}
	setAll(0)
	written := make(chan struct{})
	go func() {
		defer close(written)
		for value := range 100 {
			if value%10 == 5 { // the group is briefly without a leader
				_ = c.raft(0).Transfer(t.Context(), 1) // it can fail beside the balancer's own
			}
			setAll(value)
		}
	}()
	for last := ""; last != "99"; {
		values, err := reader.MGet(t.Context(), keys...).Result()
		must(t, err)
		last = fmt.Sprint(values[0])
		if len(slices.Compact(slices.Clone(values))) > 1 {
			t.Fatalf("MGET gave %v", values)
		}
	}
	<-written
	for _, key := range keys { // until this node has applied the last MSET, its copies of them are held
		must(t, c.client(0).Get(t.Context(), key).Err())
	}
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	if got := fmt.Sprint(reader.MGet(t.Context(), keys...).Result()); got != "[99 99 99 99] <nil>" {
		t.Errorf("MGET in an outage: %s", got)
	}
	if got, err := reader.Keys(t.Context(), "*").Result(); len(got) != len(keys) {
		t.Errorf("KEYS in an outage: %v %v", got, err)
	}
}

func TestStaleReadsAnswerKeysInAnOutage(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 3, make([][]int, 3), servertest.WithSetting("reads", "stale"), servertest.WithSetting("request-timeout", "5m"))
	db := c.client(0)
	must(t, runLine(db, "MSET a 1 b 1 c 1 d 1").Err())
	testwait.Until(t, "the replicas", func() bool { return db.DBSize(t.Context()).Val() == 4 })
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	if got, err := db.Keys(t.Context(), "*").Result(); len(got) != 4 {
		t.Errorf("%v %v", got, err)
	}
}

func TestClusterClientsWithoutAClusterPortSeeEachKeyOnce(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 3, [][]int{{0}, {1}, {2}}, servertest.WithSetting("cluster-port", "0"))
	must(t, runLine(c.client(0), "MSET a 1 b 1 c 1 d 1").Err())
	for i := range c.Nodes {
		testwait.Until(t, "the leader of group 1 to be the master", func() bool {
			shards := c.client(i).ClusterShards(t.Context()).Val()
			return len(shards) == 1 && fmt.Sprint(shards[0].Nodes[0].Port) == port(c.Nodes[0].Addr())
		})
		db := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{c.Nodes[i].Addr()}})
		if keys, err := db.DBSize(t.Context()).Result(); keys != 4 {
			t.Errorf("through node %d: %d keys, %v", i, keys, err)
		}
		must(t, db.Close())
	}
}
