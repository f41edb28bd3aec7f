package server_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testwait"
	"coordd/server"
	"coordd/server/servertest"
	"coordd/server/standalone"
)

const hour = int64(time.Hour / time.Millisecond)

// send runs a command whose arguments are separated by spaces.
func send(t *testing.T, db *redis.Client, format string, values ...any) *redis.Cmd {
	var args []any
	for arg := range strings.FieldsSeq(fmt.Sprintf(format, values...)) {
		args = append(args, arg)
	}
	return db.Do(t.Context(), args...)
}

// expect checks the start of a reply or error.
func expect(t *testing.T, cmd *redis.Cmd, want string) {
	t.Helper()
	got := fmt.Sprint(cmd.Val())
	if err := cmd.Err(); err != nil {
		got = err.Error()
	}
	if !strings.HasPrefix(got, want) {
		t.Errorf("%v: got %s, want %s", cmd.Args(), got, want)
	}
}

func grant(t *testing.T, db *redis.Client, ttl int64) string {
	t.Helper()
	id, err := send(t, db, "LEASE GRANT %d", ttl).Text()
	must(t, err)
	return id
}

// sendBlocked starts a command and returns once the node has so many blocked clients.
func sendBlocked(t *testing.T, db *redis.Client, blocked int, format string, values ...any) <-chan *redis.Cmd {
	t.Helper()
	reply := make(chan *redis.Cmd, 1)
	go func() { reply <- send(t, db, format, values...) }()
	testwait.Until(t, "the client to block", func() bool { return cacheStat(t, db, "Clients", "blocked_clients") == blocked })
	return reply
}

func TestLeaseWaitersLeaveOrTakeOver(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 1, [][]int{nil, nil})
	db := c.client(0)
	for round, groups := range []int{2, 1, 3} {
		lock, queue := keyIn(1+round%2, 2, fmt.Sprint("lock", round)), keyIn(2, 2, fmt.Sprint("queue", round))
		holder, leaving, next := grant(t, db, hour), grant(t, db, hour), grant(t, db, hour)
		must(t, send(t, db, "LEASE DO %s LOCK %s holder 0", holder, lock).Err())
		must(t, send(t, db, "LPUSH %s job", queue).Err())
		must(t, send(t, db, "LEASE DO %s RESERVE %s holder PX 0", holder, queue).Err())
		waiters := []<-chan *redis.Cmd{
			sendBlocked(t, db, 1, "LEASE DO %s LOCK %s next 0 WAIT 0", next, lock),
			sendBlocked(t, db, 2, "LEASE DO %s LOCK %s leaving 0 WAIT 0", leaving, lock),
			sendBlocked(t, db, 3, "LEASE DO %s RESERVE %s leaving PX 0 BLOCK 0", leaving, queue),
			sendBlocked(t, db, 4, "LEASE DO %s RESERVE %s next PX 0 BLOCK 0", next, queue),
		}
		if groups != 2 {
			c.reshard(groups)
		}
		expect(t, send(t, db, "LEASE REVOKE %s", leaving), "OK")
		expect(t, <-waiters[1], "NOLEASE")
		expect(t, <-waiters[2], "NOLEASE")
		expect(t, send(t, db, "LEASE DO %s LOCK %s late 0 WAIT 0", leaving, lock), "NOLEASE")
		expect(t, send(t, db, "LEASE REVOKE %s", holder), "OK")
		must(t, (<-waiters[0]).Err())
		if item, err := (<-waiters[3]).Slice(); err != nil || item[1] != "job" || item[2] != int64(2) {
			t.Fatalf("got %v, %v", item, err)
		}
		expect(t, send(t, db, "PTTL %s", lock), "-1")
		expect(t, send(t, db, "LEASE INFO %s", next), "map[attached:[[")
		if info := send(t, db, "LEASE INFO %s", next).Val().(map[any]any); info["attachments"] != int64(2) {
			t.Errorf("got %v", info)
		}
		expect(t, send(t, db, "LEASE REVOKE %s", next), "OK")
		testwait.Until(t, "the lock and item to be released", func() bool {
			return db.Exists(t.Context(), lock).Val() == 0 && db.LLen(t.Context(), queue).Val() == 1
		})
	}
}

func TestLeaseInTransactionsAndScripts(t *testing.T) {
	t.Parallel()
	for _, groups := range []int{1, 3} {
		db := startPlaced(t, 1, make([][]int, groups)).client(0)
		ctx, ended := t.Context(), grant(t, db, hour)
		must(t, send(t, db, "LEASE REVOKE %s", ended).Err())
		for range groups { // each is kept by another group
			id := grant(t, db, hour)
			cmds, _ := db.TxPipelined(ctx, func(p redis.Pipeliner) error {
				p.Do(ctx, "LEASE", "DO", id, "SADD", "{a}pool", "m", "taken")
				p.Do(ctx, "LEASE", "DO", ended, "SET", "{a}never", "v")
				p.Do(ctx, "SADD", "{a}pool", "taken")
				return nil
			})
			expect(t, cmds[0].(*redis.Cmd), "2")
			expect(t, cmds[1].(*redis.Cmd), "NOLEASE")
			token := send(t, db, "LEASE DO %s LOCK {a}lock me 0", id).Val()
			expect(t, send(t, db, "LEASE DO %s FENCE {a}lock %d SET {a}leader me", id, token), "OK")
			if groups == 1 {
				expect(t, db.Eval(ctx, "return redis.call('LEASE', 'DO', ARGV[1], 'SET', KEYS[1], 'v')", []string{"{a}script"}, id), "OK")
			}
			expect(t, send(t, db, "LEASE REVOKE %s", id), "OK")
			testwait.Until(t, "the attachments to go", func() bool { return db.DBSize(ctx).Val() == 1 })
			expect(t, send(t, db, "SPOP {a}pool 5"), "[taken]")
		}
	}
}

func TestLeasePermissions(t *testing.T) {
	t.Parallel()
	for _, groups := range []int{1, 2} {
		c := startPlaced(t, 1, make([][]int, groups))
		root := c.client(0)
		login := func(name, rules string) *redis.Client {
			must(t, send(t, root, "ACL SETUSER %s on >secret %s", name, rules).Err())
			return connect(t, redis.Options{Addr: c.Nodes[0].Addr(), Username: name, Password: "secret"})
		}
		ann, bob := login("ann", "~app:* +@all -@admin -hset"), login("bob", "~app:* +@all -@admin")
		viewer, operator := login("viewer", "%R~* +@read +@connection"), login("operator", "~ops:* +@all")
		id := grant(t, ann, hour)
		expect(t, send(t, ann, "LEASE DO %s SET app:k v", id), "OK")
		expect(t, send(t, ann, "LEASE DO %s SET other v", id), "NOPERM")
		expect(t, send(t, ann, "LEASE DO %s HSET app:h f v", id), "NOPERM")
		expect(t, send(t, ann, "LEASE DO %s FENCE app:k 1 HSET app:k f v", id), "NOPERM")
		for _, command := range []string{"RENEW %s", "REVOKE %s", "INFO %s", "DO %s SET app:1 v", "DO %s SET app:2 v", "DO %s LOCK app:l me 0 WAIT 0"} {
			expect(t, send(t, bob, "LEASE "+command, id), "NOPERM the lease belongs to another user")
		}
		if groups == 1 {
			expect(t, bob.Eval(t.Context(), "return redis.call('LEASE', 'DO', ARGV[1], 'SET', KEYS[1], 'v')", []string{"app:s"}, id), "NOPERM the lease")
		}
		expect(t, send(t, bob, "LEASE LIST 0"), "[0 []]")
		for _, db := range []*redis.Client{ann, viewer, operator, root} {
			if list := fmt.Sprint(send(t, db, "LEASE LIST 0").Val()); !strings.Contains(list, "user:ann") {
				t.Errorf("%s lists %s", db.Options().Username, list)
			}
			must(t, send(t, db, "LEASE INFO %s", id).Err())
		}
		expect(t, send(t, ann, "LEASE RENEW %s", id), fmt.Sprint(hour))
		expect(t, send(t, operator, "LEASE REVOKE %s", id), "OK")
	}
}

func TestLeasedKeysAreNotEvicted(t *testing.T) {
	db := cacheClient(t, servertest.Start(t, servertest.WithSetting("maxmemory", "2mb"), servertest.WithSetting("maxmemory-policy", "allkeys-lru")).Addr())
	id := grant(t, db, hour)
	for i := range 20 {
		must(t, send(t, db, "LEASE DO %s SET leased:%d v", id, i).Err())
	}
	for i := range 8 {
		must(t, writeMegabyte(t, db, i))
	}
	if kept, evicted := len(db.Keys(t.Context(), "leased:*").Val()), cacheStat(t, db, "Stats", "evicted_keys"); kept != 20 || evicted == 0 {
		t.Errorf("%d leased keys are left after %d evictions", kept, evicted)
	}
}

func TestLeasesAndChangesNeedFeatureVersion2(t *testing.T) {
	t.Parallel()
	db := cacheClient(t, servertest.Start(t, servertest.WithSetting("max-feature-version", "1")).Addr())
	expect(t, send(t, db, "LEASE GRANT 1000"), "ERR 'lease|grant'")
	expect(t, send(t, db, "CHANGES KEY k FROM 0"), "ERR 'changes'")
	expect(t, send(t, db, "FENCE l 1 LEASE DO 1 SET k v"), "ERR unknown command")
	expect(t, db.Eval(t.Context(), "return redis.call('LEASE', 'DO', 1, 'SET', 'k', 'v')", nil), "ERR Unknown Redis command")
	expect(t, send(t, db, "CONFIG SET changes-retention 5"), "ERR CONFIG SET failed")
}

func TestLeasesSurviveABackupAndCursorsDoNot(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 1, [][]int{nil, nil})
	db, keys := c.client(0), []string{keyIn(1, 2, "k"), keyIn(2, 2, "k")}
	id, feed := grant(t, db, hour), followChanges(t, db, "KEY "+keys[0])
	for _, key := range keys {
		must(t, send(t, db, "LEASE DO %s SET %s v", id, key).Err())
	}
	file, err := dumpAll(t.Context(), c.Nodes[0].Addr())
	must(t, err)
	later := grant(t, db, hour)

	dir := filepath.Join(t.TempDir(), "restored")
	_, err = standalone.Restore(dir, savedLog, file)
	must(t, err)
	db = dial(t, start(t, server.Config{Dir: dir, Settings: map[string]string{"request-timeout": "30s", "raft-log": savedLog}}))
	expect(t, send(t, db, "CHANGES %s FROM %s", feed.what, feed.cursor), "COMPACTED")
	expect(t, send(t, db, "LEASE RENEW %s", id), fmt.Sprint(hour))
	if a, b := grant(t, db, hour), grant(t, db, hour); a == later || b == later {
		t.Errorf("lease %s was granted twice", later)
	}
	expect(t, send(t, db, "EXISTS %s %s", keys[0], keys[1]), "2")
	expect(t, send(t, db, "LEASE REVOKE %s", id), "OK")
	testwait.Until(t, "the keys to go", func() bool { return db.DBSize(t.Context()).Val() == 0 })
}

func TestRevokedLeaseWaitersAreNotServed(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 1, [][]int{nil})
	root := c.client(0)
	for _, test := range []struct{ wait, wake, check, want string }{
		{"LOCK k app 0 WAIT 0", "UNLOCK k root", "EXISTS k", "0"},
		{"RESERVE q app PX 0 BLOCK 0", "LPUSH q job", "RPOP q", "job"},
	} {
		must(t, send(t, root, "LOCK k root %d", hour).Err())
		must(t, send(t, root, "ACL SETUSER app on >secret ~* +@all").Err())
		app := connect(t, redis.Options{Addr: c.Nodes[0].Addr(), Username: "app", Password: "secret"})
		waiter := sendBlocked(t, app, 1, "LEASE DO %s %s", grant(t, app, hour), test.wait)
		must(t, send(t, root, "ACL SETUSER app -lease").Err())
		must(t, send(t, root, "%s", test.wake).Err())
		expect(t, <-waiter, "NOPERM")
		expect(t, send(t, root, "%s", test.check), test.want)
	}
}
