package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

func dial(t *testing.T, cfg client.DialConfig, addrs ...string) *client.Client {
	t.Helper()
	db := must[*client.Client](t)(client.Dial(bounded(t), addrs, cfg))
	t.Cleanup(func() { db.Close() })
	return db
}

func dialLossy(t *testing.T, addr string) (*lossyRig, *client.Client) {
	r := &lossyRig{t: t, failure: io.EOF}
	db := dial(t, client.DialConfig{Dialer: r.dial}, addr)
	r.db = db
	return r, db
}

func TestDialRepeatsAWriteOnce(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	ctx := bounded(t)
	r, db := dialLossy(t, start(t, 1).Nodes[0].Addr)
	var last *redis.IntCmd
	twice := func(p redis.Pipeliner) error {
		p.Incr(ctx, "n")
		last = p.Incr(ctx, "n")
		return nil
	}
	expect := func(want int64) {
		t.Helper()
		if r.expect(fmt.Sprint(want), "GET", "n"); last.Val() != want {
			t.Errorf("the reply is %v, want %d", last, want)
		}
	}
	r.lose("incr", nil, func() error { last = db.Incr(ctx, "n"); return last.Err() })
	expect(1)
	r.lose("incr", nil, func() error { _, err := db.Pipelined(ctx, twice); return err })
	expect(3)
	r.lose("incr", nil, func() error { _, err := db.TxPipelined(ctx, twice); return err })
	expect(5)
	r.lose("eval", nil, func() error {
		return redis.NewScript(`return redis.call('INCR', KEYS[1])`).Run(ctx, db, []string{"n"}).Err()
	})
	r.lose("get", nil, func() error { return db.Get(ctx, "n").Err() })
	r.lose("incr", client.ErrUnknownOutcome, func() error {
		return db.Watch(ctx, func(tx *redis.Tx) error { _, err := tx.TxPipelined(ctx, twice); return err }, "n")
	})
	r.expect("8", "GET", "n")

	r.lose("incr", nil, func() error { last = db.WithTimeout(time.Minute).Incr(ctx, "n"); return last.Err() })
	expect(9)

	r.lose("QUEUEPUSH", nil, func() error { return client.NewQueue(db, "jobs", client.QueueConfig{}).Push(ctx, "a", "b") })
	r.lose("brpop", nil, func() error { return db.BRPop(ctx, time.Minute, "jobs").Err() })
	r.expect(int64(1), "LLEN", "jobs")
	if err := db.Incr(ctx, "jobs").Err(); !redis.HasErrorPrefix(err, "WRONGTYPE") || errors.Is(err, client.ErrUnknownOutcome) {
		t.Errorf("INCR of a list: %v", err)
	}
}

func TestDialKeepsConnectionState(t *testing.T) {
	t.Parallel()
	ctx := bounded(t)
	db := dial(t, client.DialConfig{DB: 2}, start(t, 1).Nodes[0].Addr)
	err := db.Watch(ctx, func(tx *redis.Tx) error {
		db.Set(ctx, "k", "other", 0)
		_, err := tx.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Set(ctx, "k", "mine", 0).Err() })
		return err
	}, "k")
	if err != redis.TxFailedErr {
		t.Errorf("a transaction on a changed key: %v", err)
	}
	conn := db.Conn()
	defer conn.Close()
	for _, args := range [][]any{{"MULTI"}, {"APPEND", "k", "!"}, {"EXEC"}} {
		must[any](t)(conn.Do(ctx, args...).Result())
	}
	if got := db.Get(ctx, "k").Val(); got != "other!" || db.ClientInfo(ctx).Val().DB != 2 {
		t.Errorf("got %q in %v", got, db.ClientInfo(ctx))
	}
}

// The client's lists of commands must agree with the server's flags.
func TestDialWrapsEveryWriteAndNoRead(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	ctx := bounded(t)
	var wrapped atomic.Bool
	proxy := &lossyProxy{onWrite: func(request string) {
		if strings.Contains(request, "\r\nONCE\r\n") && !strings.Contains(request, "\r\nprobe\r\n") && !strings.Contains(request, "\r\nPERSIST\r\n") {
			wrapped.Store(true)
		}
	}}
	db := dial(t, client.DialConfig{Dialer: proxy.dial}, start(t, 1).Nodes[0].Addr)
	for name, info := range must[map[string]*redis.CommandInfo](t)(db.Command(ctx).Result()) {
		if strings.Contains(name, "|") { // a subcommand is treated like its container
			continue
		}
		if write := strings.Contains(fmt.Sprint(info.Flags), "write"); (write || info.ReadOnly) && name != "once" {
			wrapped.Store(false)
			if db.Do(ctx, name); wrapped.Load() != write {
				t.Errorf("%s has the flags %v, and ONCE: %v", name, info.Flags, wrapped.Load())
			}
		}
	}
}

// With --redirect yes, ONCE is limited to one group, so these commands are sent again without it.
func TestDialSpansGroupsWithoutOnce(t *testing.T) {
	t.Parallel()
	ctx := bounded(t)
	c := cluster.Start(t, cluster.Options{Binary: serverBinary(t), Nodes: 1, Args: []string{"--groups", "3", "--redirect", "yes"}})
	c.WaitUpgraded(t)
	db := dial(t, client.DialConfig{}, c.Nodes[0].Addr)
	if err := errors.Join(db.Del(ctx, strings.Fields("a b c d e f")...).Err(), db.FlushAll(ctx).Err()); err != nil {
		t.Error(err)
	}
}

func TestDialWithSeveralGroups(t *testing.T) {
	t.Parallel()
	ctx := bounded(t)
	c := cluster.Start(t, cluster.Options{Binary: serverBinary(t), Args: []string{"--groups", "3"}})
	db := dial(t, client.DialConfig{}, c.Nodes[0].Addr)
	keys := strings.Fields("a b c d e f")
	_, err := db.Pipelined(ctx, func(p redis.Pipeliner) error {
		p.Del(ctx, keys...)
		for _, key := range keys {
			p.Incr(ctx, key)
		}
		return nil
	})
	if n := db.Exists(ctx, keys...).Val(); err != nil || n != 6 {
		t.Errorf("%d keys exist after DEL and INCR: %v", n, err)
	}
	if err := errors.Join(db.Publish(ctx, "news", "x").Err(), db.FlushAll(ctx).Err()); err != nil || db.DBSize(ctx).Val() != 0 {
		t.Errorf("%v keys after FLUSHALL: %v", db.DBSize(ctx), err)
	}
	useAll(ctx, t, db, "x")
	useDiscovery(ctx, t, db, "x")()
}

func TestDialFollowsRedirects(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: serverBinary(t), Args: []string{"--redirect", "yes"}})
	ctx, leader := bounded(t), c.Leader(t)
	db := dial(t, client.DialConfig{ReadTimeout: -1}, c.Others(leader)[0].Addr)
	useAll(ctx, t, db, "x")
	leader.Pause(t)
	defer leader.Resume(t)
	if n, err := db.Incr(ctx, "n").Result(); n != 1 {
		t.Errorf("with a frozen leader: %d, %v", n, err)
	}
}

func TestDialErrors(t *testing.T) {
	t.Parallel()
	n := start(t, 1).Nodes[0]
	n.Do(t, "ACL", "SETUSER", "app", "on", ">secret")
	closed := fmt.Sprintf("127.0.0.1:%d", cluster.FreePorts(t, 1))
	for want, c := range map[string]struct {
		addrs []string
		cfg   client.DialConfig
	}{
		"no node address":    {},
		"host:port":          {addrs: []string{"a:1,b:2"}},
		"connection refused": {addrs: []string{closed}},
		"WRONGPASS":          {[]string{n.Addr}, client.DialConfig{Username: "app", Password: "wrong"}},
		"needs a Password":   {[]string{n.Addr}, client.DialConfig{Username: "app"}},
	} {
		if _, err := client.Dial(bounded(t), c.addrs, c.cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	db := dial(t, client.DialConfig{}, closed, n.Addr)
	n.Kill(t)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := db.Incr(ctx, "n").Err(); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("without a server: %v", err)
	}
	db.Close()
	if err := db.Incr(t.Context(), "n").Err(); err != redis.ErrClosed {
		t.Errorf("after Close: %v", err)
	}
}
