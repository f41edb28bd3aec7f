package server_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/redistest"
	"coordd/internal/testwait"
	"coordd/resp"
	"coordd/server/servertest"
)

func cacheClient(t *testing.T, addr string) *redis.Client {
	db := redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: time.Minute})
	t.Cleanup(func() { _ = db.Close() })
	return db
}

func cacheStat(t *testing.T, db *redis.Client, section, name string) int {
	t.Helper()
	n, err := strconv.Atoi(db.InfoMap(t.Context(), section).Item(section, name))
	must(t, err)
	return n
}

func writeMegabyte(t *testing.T, db *redis.Client, prefix int) error {
	batch := db.Pipeline()
	for i := range 1000 {
		batch.Set(t.Context(), fmt.Sprint(prefix, ":", i), strings.Repeat("x", 1000), 0)
	}
	_, err := batch.Exec(t.Context())
	return err
}

func TestCacheAcceptsWritesOnEveryNode(t *testing.T) {
	const limit = 1 << 20
	ctx := t.Context()
	c := servertest.StartCluster(t, 3, servertest.WithSetting("groups", "2"), servertest.WithSetting("request-timeout", "30s"),
		servertest.WithSetting("maxmemory", "1mb"), servertest.WithSetting("maxmemory-policy", "allkeys-lfu"),
		servertest.WithSetting("lfu-log-factor", "0"))
	var nodes []*redis.Client
	for _, addr := range c.Addrs() {
		nodes = append(nodes, cacheClient(t, addr))
	}
	must(t, nodes[0].Set(ctx, "hot", "v", 0).Err())
	for _, db := range nodes {
		testwait.Until(t, "reads to be shared", func() bool { return nodes[0].Get(ctx, "hot").Err() == nil && db.ObjectFreq(ctx, "hot").Val() > 10 })
	}
	for node, db := range nodes {
		must(t, writeMegabyte(t, db, node))
	}
	for _, db := range nodes {
		testwait.Until(t, "eviction", func() bool {
			return cacheStat(t, db, "Memory", "used_memory") <= limit && cacheStat(t, db, "Stats", "evicted_keys") > 1500
		})
		must(t, db.Get(ctx, "hot").Err())
	}
}

func TestEvictionContinuesAfterLeaderKill(t *testing.T) {
	const limit = 512 << 10
	ctx := t.Context()
	c := servertest.StartCluster(t, 3, servertest.WithSetting("request-timeout", "30s"))
	db := cacheClient(t, c.Leader().Addr())
	for _, command := range []string{
		"RESERVE queue worker PX 1000", "LPUSH queue a", "LOCK lock me 600000", "CONFIG SET maxmemory-policy allkeys-lru maxmemory 512kb",
	} {
		if err := runLine(db, command).Err(); err != redis.Nil {
			must(t, err)
		}
	}
	must(t, writeMegabyte(t, db, 0))
	killed := c.KillLeader()
	db = cacheClient(t, c.Leader().Addr())
	testwait.Until(t, "writes", func() bool { return writeMegabyte(t, db, 1) == nil })
	testwait.Until(t, "eviction by the new leader", func() bool { return cacheStat(t, db, "Memory", "used_memory") <= limit })
	killed.Restart()
	restarted := cacheClient(t, killed.Addr())
	testwait.Until(t, "equal replicas with the protected keys", func() bool {
		return restarted.DBSize(ctx).Val() == db.DBSize(ctx).Val() && restarted.Exists(ctx, "queue", "lock").Val() == 2
	})
}

func TestEvictionInvalidatesTrackedKeys(t *testing.T) {
	addr := servertest.Start(t).Addr()
	conn, err := resp.Dial(t.Context(), addr)
	must(t, err)
	defer conn.Close()
	conn.Timeout = time.Minute
	for _, command := range []string{"HELLO 3", "SET k v", "CLIENT TRACKING on", "GET k"} {
		_, err := conn.Do(strings.Fields(command)...)
		must(t, err)
	}
	must(t, cacheClient(t, addr).Do(t.Context(), "CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "1").Err())
	push, err := conn.Receive()
	must(t, err)
	if got := string(push.Append(nil, resp.RESP3)); got != ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n" {
		t.Errorf("got %q", got)
	}
}

func TestExpiredKeysAreCounted(t *testing.T) {
	ctx := t.Context()
	db := cacheClient(t, servertest.Start(t).Addr())
	for _, command := range []string{"SET deleted v EX 1000", "DEL deleted", "SET a v PX 1", "SADD b m", "PEXPIRE b 1", "DEBUG FAST-FORWARD 1"} {
		must(t, runLine(db, command).Err())
	}
	for _, want := range []int{2, 0} {
		if got := cacheStat(t, db, "Stats", "expired_keys"); got != want {
			t.Errorf("expired_keys is %d, want %d", got, want)
		}
		must(t, db.ConfigResetStat(ctx).Err())
	}
}

func TestEvictionIsObservable(t *testing.T) {
	ctx := t.Context()
	db := cacheClient(t, servertest.Start(t, servertest.WithSetting("notify-keyspace-events", "Ee")).Addr())
	events := db.Subscribe(ctx, "__keyevent@0__:evicted")
	defer events.Close()
	_, err := events.Receive(ctx)
	must(t, err)
	must(t, db.Set(ctx, "k", "v", 0).Err())
	err = db.Watch(ctx, func(tx *redis.Tx) error {
		must(t, db.Do(ctx, "CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "1").Err())
		if event, err := events.ReceiveMessage(ctx); err != nil || event.Payload != "k" {
			t.Errorf("event: %v, %v", event, err)
		}
		testwait.Until(t, "OOM", func() bool { return redis.HasErrorPrefix(db.LPushX(ctx, "absent", "v").Err(), "OOM") })
		must(t, db.ConfigSet(ctx, "maxmemory", "0").Err())
		_, err := tx.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Incr(ctx, "n").Err() })
		return err
	}, "k")
	if err != redis.TxFailedErr {
		t.Errorf("EXEC after its watched key was evicted: %v", err)
	}
}

func TestEvictingPolicyNeedsFeatureVersion2(t *testing.T) {
	db := cacheClient(t, servertest.Start(t, servertest.WithSetting("max-feature-version", "1")).Addr())
	must(t, db.Do(t.Context(), "CONFIG", "SET", "maxmemory-policy", "noeviction", "maxmemory-samples", "7").Err())
	if err := db.ConfigSet(t.Context(), "maxmemory-policy", "allkeys-lru").Err(); !redis.HasErrorPrefix(err, "CONFIG SET failed") {
		t.Errorf("got %v", err)
	}
}

func TestCacheStatisticsMatchRedis(t *testing.T) {
	const freq = "return(redis.call('object','freq',KEYS[1]))"
	script := strings.Split("CONFIG SET maxmemory-policy allkeys-lfu lfu-log-factor 0 lfu-decay-time 0;SET k 1;GET k;GET x;"+
		"MGET k k x;EXISTS k x;TYPE k;TTL x;TOUCH k x;INCR k;GETEX k;GETDEL x;SADD s a;SINTER s s;SUNIONSTORE d s x;HGET x f;"+
		"EVAL return(redis.call('get',KEYS[1])) 1 k;CLIENT NO-TOUCH on;GET k;INCR k;TOUCH k;CLIENT NO-TOUCH off;CONFIG RESETSTAT", ";")
	play := func(addr string) (states []string) {
		ctx, db := t.Context(), cacheClient(t, addr)
		conn, sha := db.Conn(), db.ScriptLoad(ctx, freq).Val()
		defer conn.Close()
		for _, line := range script {
			var args []any
			for word := range strings.FieldsSeq(line) {
				args = append(args, word)
			}
			if err := conn.Do(ctx, args...).Err(); err != redis.Nil {
				must(t, err)
			}
			states = append(states, fmt.Sprint(cacheStat(t, db, "Stats", "keyspace_hits"), cacheStat(t, db, "Stats", "keyspace_misses"),
				db.ObjectFreq(ctx, "k").Val(), db.EvalSha(ctx, sha, []string{"k"}).Val()))
		}
		return states
	}
	want, got := play(redistest.Start(t, redistest.Redis8)), play(servertest.Start(t).Addr())
	for i, line := range script {
		if got[i] != want[i] {
			t.Errorf("after %s: hits, misses, FREQ and FREQ in a script are %s, in Redis %s", line, got[i], want[i])
		}
	}
}
