package commands_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands/internal/enginetest"
	"coordd/internal/testing/short"
	"coordd/store"
)

// More is due at one deadline than a log entry expires. A read counts all of it before the deadline,
// and none of it from then on.
func TestReadsAroundTheDeadlineOfABacklog(t *testing.T) {
	short.Skip(t)
	const (
		created  = 1000
		deadline = created + 500
		entries  = 3
		size     = entries * store.MaxExpirePerEntry
	)
	for _, kind := range []struct{ add, count string }{
		{"SET key# 1 PX 500", "DBSIZE"},
		{"HSETEX key PX 500 FIELDS 1 # 1", "HLEN key"},
		{"SADD key #; PEXPIREMEMBER key # 500", "SCARD key"},
		{"ZADD key 1 #; PEXPIREMEMBER key # 500", "ZCARD key"},
	} {
		for _, read := range []struct{ at, want int64 }{{deadline - 1, size}, {deadline, 0}, {deadline + 1, 0}} {
			t.Run(fmt.Sprintf("%s at %+d ms", kind.count, read.at-deadline), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					l := enginetest.NewLog(t)
					for i := range size {
						for line := range strings.SplitSeq(strings.ReplaceAll(kind.add, "#", strconv.Itoa(i)), ";") {
							l.Do(created, strings.Fields(line)...)
						}
					}
					began := time.Now()
					if got := countDuringExpiry(l, read.at, entries, strings.Fields(kind.count)); got != read.want {
						t.Errorf("got %d, want %d", got, read.want)
					}
					if waited := time.Since(began); waited > 0 {
						t.Errorf("the read waited for %v after the last entry", waited)
					}
				})
			})
		}
	}
}

// countDuringExpiry applies entries at one log time. It starts a read after the first, and returns its reply.
func countDuringExpiry(l *enginetest.Log, now int64, entries int, args []string) int64 {
	l.Do(now, "GET", "other")
	count := make(chan int64, 1)
	go func() {
		count <- l.Engine.ViewInTurn(now, 0, 0, l.Engine.Table().Lookup(args[0]), args).Int
	}()
	for range entries - 1 {
		synctest.Wait()
		l.Do(now, "GET", "other")
	}
	return <-count
}
