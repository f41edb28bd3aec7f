package server_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/redistest"
	"coordd/internal/testing/short"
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

func TestExpiredKeysAreCounted(t *testing.T) {
	short.Skip(t)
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

func TestCacheStatisticsMatchRedis(t *testing.T) {
	short.Skip(t)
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
