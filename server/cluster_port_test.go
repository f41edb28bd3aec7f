package server_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/commands/transcript"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testport"
	"coordd/internal/testing/testwait"
	"coordd/server"
	"coordd/server/servertest"
)

func port(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}

// startRedisCluster runs three Redis masters and returns the address of one.
func startRedisCluster(t *testing.T) (addr string) {
	var previous *redis.Client
	for _, slots := range [][2]int{{0, 5000}, {5001, 11000}, {11001, 16383}} {
		bus, ok := strconv.Itoa(testport.Free(t, 1)), false
		if addr, ok = transcript.StartRedis(t, "--cluster-enabled", "yes", "--cluster-port", bus, "--notify-keyspace-events", "E$"); !ok {
			t.Skip("needs Redis")
		}
		db := connect(t, redis.Options{Addr: addr})
		must(t, db.ClusterAddSlotsRange(t.Context(), slots[0], slots[1]).Err())
		if previous != nil {
			must(t, previous.Do(t.Context(), "CLUSTER", "MEET", "127.0.0.1", port(addr), bus).Err())
		}
		previous = db
	}
	return addr
}

// fanOut merges what the masters of a cluster answer, as Cluster clients do.
type fanOut struct {
	ctx     context.Context
	db      *redis.ClusterClient
	masters []*redis.Client
	err     error
}

// sum records an error unless the masters' counts add up to want.
func (f *fanOut) sum(what string, want int, count func(m *redis.Client) int) {
	got := 0
	for _, m := range f.masters {
		got += count(m)
	}
	if got != want {
		f.err = errors.Join(f.err, fmt.Errorf("%s: the masters add up to %d, want %d", what, got, want))
	}
}

// each records an error unless every master's reply contains want.
func (f *fanOut) each(want string, args ...any) {
	for _, m := range f.masters {
		if got, err := m.Do(f.ctx, args...).Result(); err != nil || !strings.Contains(fmt.Sprint(got), want) {
			f.err = errors.Join(f.err, fmt.Errorf("%.20q: got %v, %v, want %s", args, got, err, want))
		}
	}
}

const fanOutKeys = 40

// writeKeys also checks what a subscriber at each master sees.
func (f *fanOut) writeKeys() {
	const events = "__keyevent@0__:set"
	ctx, subs := f.ctx, map[*redis.Client]*redis.PubSub{}
	for _, m := range f.masters {
		subs[m] = m.Subscribe(ctx, events)
		defer subs[m].Close()
		subs[m].ReceiveTimeout(ctx, time.Minute)
	}
	f.each(events, "PUBSUB", "CHANNELS", "__key*")
	f.sum("PUBSUB NUMSUB", len(subs), func(m *redis.Client) int { return int(m.PubSubNumSub(ctx, events).Val()[events]) })
	for i := range fanOutKeys {
		f.db.Set(ctx, fmt.Sprint("key", i), "v", 0)
	}
	f.sum("keyspace events", fanOutKeys, func(m *redis.Client) (n int) {
		for keys := m.Keys(ctx, "*").Val(); n < len(keys); n++ {
			reply, _ := subs[m].ReceiveTimeout(ctx, 5*time.Second)
			if event, ok := reply.(*redis.Message); !ok || !slices.Contains(keys, event.Payload) {
				break
			}
		}
		return n
	})
}

func (f *fanOut) countKeys() {
	ctx := f.ctx
	f.sum("DBSIZE", fanOutKeys, func(m *redis.Client) int { return int(m.DBSize(ctx).Val()) })
	f.sum("KEYS", fanOutKeys, func(m *redis.Client) int { return len(m.Keys(ctx, "*").Val()) })
	f.sum("SCAN", fanOutKeys, func(m *redis.Client) (n int) {
		for it := m.Scan(ctx, 0, "", 3).Iterator(); it.Next(ctx); {
			n++
		}
		return n
	})
	f.sum("INFO keyspace", fanOutKeys, func(m *redis.Client) (n int) {
		_, counts, _ := strings.Cut(m.Info(ctx, "keyspace").Val(), "db0:")
		fmt.Sscanf(counts, "keys=%d", &n)
		return n
	})
}

func (f *fanOut) loadCode() {
	f.each("OK", "FUNCTION", "FLUSH")
	f.each("lib", "FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() return 7 end)")
	dump := f.masters[0].FunctionDump(f.ctx).Val()
	f.each("OK", "FUNCTION", "DELETE", "lib")
	f.sum("FUNCTION RESTORE and FCALL", 7*len(f.masters), func(m *redis.Client) int {
		m.FunctionRestore(f.ctx, dump)
		n, _ := m.FCall(f.ctx, "f", nil).Int()
		return n
	})
	f.each("lib", "FUNCTION", "LIST")
	sha := f.db.ScriptLoad(f.ctx, "return 1").Val()
	f.each("[1]", "SCRIPT", "EXISTS", sha)
	f.each("OK", "SCRIPT", "FLUSH")
	f.each("[0]", "SCRIPT", "EXISTS", sha)
}

func tryFanOut(ctx context.Context, seed string, masters int) error {
	f := &fanOut{ctx: ctx, db: redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{seed}})}
	defer f.db.Close()
	var mu sync.Mutex
	f.err = f.db.ForEachMaster(ctx, func(_ context.Context, m *redis.Client) error {
		mu.Lock()
		defer mu.Unlock()
		f.masters = append(f.masters, m)
		return nil
	})
	f.sum("masters", masters, func(*redis.Client) int { return 1 })
	if f.each("cluster_state:ok", "CLUSTER", "INFO"); f.err != nil {
		return f.err
	}
	f.each("master", "ROLE")
	f.each("role:master", "INFO", "replication")
	f.each("OK", "FLUSHALL")
	f.writeKeys()
	f.countKeys()
	f.loadCode()
	return f.err
}

// checkFanOut retries because leaders may move at any time.
func checkFanOut(t *testing.T, seed string, masters int) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		if err := tryFanOut(t.Context(), seed, masters); err == nil {
			return
		} else if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

func TestClusterClientsSeeEachKeyOnce(t *testing.T) {
	short.Skip(t)
	events := servertest.WithSetting("notify-keyspace-events", "E$")
	t.Run("Redis Cluster", func(t *testing.T) {
		t.Parallel()
		checkFanOut(t, startRedisCluster(t), 3)
	})
	t.Run("cluster port, more groups than nodes", func(t *testing.T) {
		t.Parallel()
		nodes := servertest.StartCluster(t, 3, events, servertest.WithSetting("groups", "4")).Nodes
		nodes[0].Restart()
		checkFanOut(t, nodes[0].Addr(), 3)
		if got, err := connect(t, redis.Options{Addr: nodes[1].Addr()}).DBSize(t.Context()).Result(); got != fanOutKeys {
			t.Errorf("DBSIZE on the ordinary port: %d, %v", got, err)
		}
	})
	t.Run("redirect, fewer groups than nodes", func(t *testing.T) {
		t.Parallel()
		cluster := servertest.StartCluster(t, 3, events, servertest.WithSetting("groups", "2"),
			servertest.WithSetting("redirect", "yes"), servertest.WithSetting("cluster-port", "0"))
		checkFanOut(t, cluster.Nodes[0].Addr(), 2)
	})
}

func TestClusterPortIsAdvertisedOverTLS(t *testing.T) {
	cfg, ln := loopbackTLS(), listen(t, anyPort)
	srv := start(t, server.Config{TLSConfig: cfg, ClusterListener: ln, Advertise: "localhost:0", Settings: map[string]string{"advertise-cluster-port": "443"}})
	for _, addr := range []string{"127.0.0.1:" + port(srv.Addr()), ln.Addr().String()} {
		//lint:ignore SA1019 Cluster clients still send CLUSTER SLOTS.
		slots, err := connect(t, redis.Options{Addr: addr, TLSConfig: cfg}).ClusterSlots(t.Context()).Result()
		must(t, err)
		if got := slots[0].Nodes[0].Addr; got != "localhost:443" || got != srv.ClusterAddr() {
			t.Errorf("%s advertises %s, ClusterAddr is %s", addr, got, srv.ClusterAddr())
		}
	}
}

func TestClientListOfAllNodes(t *testing.T) {
	short.Skip(t)
	ctx, nodes := t.Context(), servertest.StartCluster(t, 3).Nodes
	db, worker := dial(t, nodes[0].Server()), connect(t, redis.Options{Addr: nodes[1].Addr(), ClientName: "worker"})
	id, err := worker.ClientID(ctx).Result()
	must(t, err)
	listed := func(filter ...any) bool {
		list, err := db.Do(ctx, append([]any{"CLIENT", "LIST"}, filter...)...).Text()
		must(t, err)
		return strings.Contains(list, " name=worker ") && strings.Contains(list, fmt.Sprintf("\nid=-%d ", id)) &&
			strings.Contains(list, " node="+nodes[1].Server().ID()+"\n")
	}
	if listed() {
		t.Error("another node's connection is listed by default")
	}
	must(t, db.ConfigSet(ctx, "client-list-scope", "cluster").Err())
	nodes[2].Kill()
	testwait.Until(t, "the worker", func() bool { return listed() && listed("TYPE", "normal") })
	if listed("TYPE", "pubsub") || listed("ID", id) {
		t.Error("a filter is ignored")
	}
}
