package server_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testwait"
	"coordd/server"
	"coordd/server/standalone"
	"coordd/store"
)

func TestBlockingAcrossGroups(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 2, [][]int{{0}, {1}})
	db, other := c.client(0), c.client(1)
	a, b := keyIn(1, 2, "a"), keyIn(2, 2, "b")
	names := strings.NewReplacer("@a", a, "@b", b)
	for _, test := range []struct{ wait, feed, want string }{
		{"BLPOP @a @b 0", "RPUSH @b x", "[@b x]"},
		{"BLPOP @a @b 0", "EVAL return(redis.call('rpush',KEYS[2],'y')+redis.call('rpush',KEYS[1],'x')) 2 @a @b", "[@a x]"},
		{"BZMPOP 0 2 @b @a MAX", "ZADD @a 1 m", "[@a [[m 1]]]"},
		{"BLMOVE @b @a LEFT LEFT 0", "RPUSH @b x", "x"},
		{"ONCE s 1 0 BRPOP @a @b 0", "RPUSH @b x", "[@b x]"},
		{"XREAD BLOCK 0 STREAMS @a @b $ $", "XADD @b 1 f v", "map[@b:[[1-0 [f v]]]]"},
	} {
		expect(t, send(t, db, "FLUSHALL"), "OK")
		reply := sendBlocked(t, db, 1, "%s", names.Replace(test.wait))
		must(t, send(t, other, "%s", names.Replace(test.feed)).Err())
		expect(t, <-reply, names.Replace(test.want))
	}
	play(t, names.Replace(`
		ONCE s 1 0 BRPOP @a @b 0 -> [@b x]
		BLPOP @a @b 0 -> WRONGTYPE
		XADD @a 1 f v -> 1-0
		XREAD COUNT 1 BLOCK 0 STREAMS @a @b 0 0 -> map[@a:[[1-0 [f v]]] @b:[[1-0 [f v]]]]
		XREADGROUP GROUP g c BLOCK 0 STREAMS @a @b > > -> NOGROUP
		DEL @a @b -> 2
		ONCE s 2 1 BLMOVE @a @b LEFT LEFT 0.01 -> redis: nil
		RPUSH @a x -> 1
		ONCE s 2 1 BLMOVE @a @b LEFT LEFT 0.01 -> redis: nil
		BLMOVE @a @b LEFT LEFT 0 -> x
		LRANGE @b 0 -1 -> [x]`), db, other)
}

func TestScriptsAreFoundInAnyGroup(t *testing.T) {
	t.Parallel()
	db := startPlaced(t, 1, [][]int{nil, nil, nil}).client(0)
	for _, keys := range []string{"1 " + keyIn(1, 3, "k"), "2 " + keyIn(1, 3, "k") + " " + keyIn(2, 3, "k")} {
		text := fmt.Sprintf("return(%d)", len(keys))
		sha := redis.NewScript(text).Hash()
		must(t, send(t, db, "EVAL %s %s", text, keys).Err())
		expect(t, send(t, db, "SCRIPT EXISTS %s", sha), "[1]")
		expect(t, send(t, db, "EVALSHA %s 1 %s", sha, keyIn(3, 3, "k")), fmt.Sprint(len(keys)))
	}
}

func TestBackupHasWholeTransactions(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 2, [][]int{{0}, {1}, nil})
	db := c.client(0)
	var sets [16][]string // with so many, some transaction is half done at any moment
	var writers sync.WaitGroup
	var stop atomic.Bool
	defer writers.Wait()
	defer stop.Store(true)
	for i := range sets {
		name := fmt.Sprintf("n%d:", i)
		keys := []string{keyIn(1, 3, name), keyIn(2, 3, name), keyIn(3, 3, name)}
		sets[i] = keys
		writers.Go(func() {
			for !stop.Load() {
				if _, err := db.TxPipelined(t.Context(), func(p redis.Pipeliner) error {
					for _, key := range keys {
						p.Incr(t.Context(), key)
					}
					return nil
				}); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for _, keys := range sets {
		testwait.Until(t, "a transaction", func() bool { return db.Exists(t.Context(), keys[0]).Val() == 1 })
	}
	file, err := dumpAll(t.Context(), c.Nodes[1].Addr())
	must(t, err)
	stop.Store(true)

	dir := filepath.Join(t.TempDir(), "restored")
	_, err = standalone.Restore(dir, savedLog, file)
	must(t, err)
	restored := start(t, server.Config{Dir: dir, Settings: map[string]string{"request-timeout": "30s", "raft-log": savedLog}})
	after := dial(t, restored)
	for _, keys := range sets {
		counts, err := after.MGet(t.Context(), keys...).Result()
		if err != nil || counts[0] == nil || counts[0] != counts[1] || counts[0] != counts[2] {
			t.Errorf("restored %v, %v", counts, err)
		}
	}
	for r := range restored.Node().Shards().Hosted() {
		r.Engine.Inspect(0, func(tx *store.Tx) {
			if n := tx.On(store.Transactions).Len(); n > 0 || tx.AnyHeld() {
				t.Errorf("group %d has %d keys of transactions", r.ID, n)
			}
		})
	}
}
