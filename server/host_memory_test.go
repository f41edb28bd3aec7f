package server_test

import (
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/server"
)

func TestMaxmemoryCountsOnlyTheNodesData(t *testing.T) {
	const limit, size = 2 << 20, 64 << 10
	hostHeap := make([]byte, 8*limit)
	defer runtime.KeepAlive(hostHeap)
	runtime.GC()
	ctx, db := t.Context(), dial(t, start(t, server.Config{Settings: map[string]string{"maxmemory": "2mb"}}))
	set := func(i int) error { return db.Set(ctx, strconv.Itoa(i), strings.Repeat("x", size), 0).Err() }
	for i := range limit / size / 2 {
		must(t, set(i))
	}
	until := func(what string, done func() bool) {
		t.Helper()
		for began := time.Now(); !done(); time.Sleep(time.Millisecond) {
			if time.Since(began) > time.Minute {
				t.Fatal("timed out waiting for ", what)
			}
		}
	}
	if used, _ := strconv.Atoi(db.InfoMap(ctx, "memory").Item("Memory", "used_memory")); used < limit/2 || used >= limit {
		t.Errorf("used_memory is %d", used)
	}
	next := 0
	until("OOM", func() bool {
		next++
		return redis.HasErrorPrefix(set(next%(limit/size+1)), "OOM")
	})
	must(t, db.FlushAll(ctx).Err())
	until("writes to be accepted", func() bool { return set(0) == nil })
}
