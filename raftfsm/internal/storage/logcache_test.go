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
