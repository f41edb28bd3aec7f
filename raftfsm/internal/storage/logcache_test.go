package storage

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestLogCacheDropsOldEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Log
		check := func(first uint64, entries int) {
			t.Helper()
			l.mu.RLock()
			defer l.mu.RUnlock()
			if l.first != first || len(l.tail) != entries || l.tail[0].Index != first {
				t.Errorf("%d entries from %d are cached, want %d from %d", len(l.tail), l.first, entries, first)
			}
		}
		for index := range uint64(10) {
			l.cache([]*raft.Log{{Index: index + 1, Data: make([]byte, oldTailBytes/2)}})
		}
		time.Sleep(tailAge / 2)
		check(1, 10)
		for index := range uint64(6) { // a group with leases is never idle
			l.cache([]*raft.Log{{Index: index + 11}})
			time.Sleep(tailAge / 3)
		}
		check(9, 8)
	})
}

func TestLogCacheKeepsALargeEntryOnlyUntilItIsApplied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Log
		l.LimitCache(1)
		for index := range uint64(3) {
			l.cache(logsFrom(index+1, 1, 2*oldTailBytes))
		}
		cached := func() int {
			l.mu.RLock()
			defer l.mu.RUnlock()
			return len(l.tail)
		}
		if n := cached(); n != 2 {
			t.Errorf("%d entries are cached, want the newest and the one that it commits", n)
		}
		time.Sleep(3 * tailAge)
		if n := cached(); n != 0 {
			t.Errorf("an idle log caches %d large entries", n)
		}
	})
}
