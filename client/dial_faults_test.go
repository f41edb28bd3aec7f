package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

func TestDialAcknowledgesItsLastReplies(t *testing.T) {
	t.Parallel()
	ctx, n := bounded(t), start(t, 1).Nodes[0]
	n.Do(t, "CONFIG", "SET", "once-max-memory", "100kb")
	n.Do(t, "SET", "large", strings.Repeat("x", 100<<10))
	for _, end := range []string{"idle", "closed"} {
		db := dial(t, client.DialConfig{}, n.Addr)
		var burst sync.WaitGroup
		for range 3 {
			burst.Go(func() {
				if err := db.GetEx(ctx, "large", 0).Err(); err != nil {
					t.Error(err)
				}
			})
		}
		burst.Wait()
		if end == "closed" {
			db.Close()
		}
		other := connect(t, n)
		cluster.Poll(t, within, "a new session beside a client that is "+end, func() error { return other.Do(ctx, "ONCE", end, 1, 0, "INCR", "n").Err() })
	}
}

func TestDialRepeatsXReadFromWhereItBegan(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	ctx, n := bounded(t), start(t, 1).Nodes[0]
	r, db := dialLossy(t, n.Addr)
	n.Do(t, "XADD", "old", "1-0", "f", "v")
	for stream, id := range map[string]string{"old": "$", "new": "$", "empty": "+", "pipelined": "$"} {
		lost, result := r.hold("xread"), make(chan *redis.XStreamSliceCmd, 1)
		go func() {
			args := &redis.XReadArgs{Streams: []string{"quiet", stream, "$", id}, Block: 10 * time.Second}
			if stream != "pipelined" {
				result <- db.XRead(ctx, args)
				return
			}
			cmds, _ := db.Pipelined(ctx, func(p redis.Pipeliner) error { return p.XRead(ctx, args).Err() })
			result <- cmds[0].(*redis.XStreamSliceCmd)
		}()
		cluster.Poll(t, within, "the reader to block", func() error {
			if info := n.Do(t, "INFO", "clients").Str; !strings.Contains(info, "blocked_clients:1") {
				return errors.New(info)
			}
			return nil
		})
		n.Do(t, "XADD", stream, "2-0", "f", "v")
		n.Do(t, "XADD", stream, "3-0", "f", "v")
		lost.failure <- io.EOF
		switch got, err := ends(t, "XREAD", result).Result(); {
		case stream == "pipelined" && errors.Is(err, io.EOF):
		case err != nil || got[0].Messages[0].ID != "2-0":
			t.Errorf("%s: %v, %v", stream, got, err)
		}
	}
}

func TestAScriptsErrorIsItsOwn(t *testing.T) {
	t.Parallel()
	const script = "redis.call('INCR', KEYS[1]) return redis.error_reply(KEYS[1])"
	ctx, n := bounded(t), start(t, 1).Nodes[0]
	r, db := dialLossy(t, n.Addr)
	lock := must[*client.Lock](t)(client.Acquire(ctx, connect(t, n), "lock", client.LockConfig{TTL: time.Minute}))
	defer lock.Unlock()
	for way, call := range map[string]func(text string) error{
		"alone": func(text string) error { return db.Eval(ctx, script, []string{text}).Err() },
		"repeated": func(text string) error {
			r.hold("eval").failure <- io.EOF
			return db.Eval(ctx, script, []string{text}).Err()
		},
		"pipelined": func(text string) error {
			_, err := db.Pipelined(ctx, func(p redis.Pipeliner) error { return p.Eval(ctx, script, []string{text}).Err() })
			return err
		},
		"fenced": func(text string) error { return lock.Fence(ctx, "EVAL", script, 1, text).Err() },
	} {
		for code := range strings.FieldsSeq("BUSY TRYAGAIN UNKNOWN CLUSTERDOWN LOADING MASTERDOWN READONLY MOVED STALE UNBLOCKED") {
			text := code + " seat " + way
			if err := call(text); fmt.Sprint(err) != text || db.Get(ctx, text).Val() != "1" {
				t.Fatalf("%s: %v; ran %s times", text, err, db.Get(ctx, text).Val())
			}
		}
	}
}

// cutConn ends after so many bytes of the replies to the next INCR and what follows it.
type cutConn struct {
	net.Conn
	keep *atomic.Int64 // 0 for no cut
	in   io.Reader
}

func (c *cutConn) Read(b []byte) (int, error) { return c.in.Read(b) }

func (c *cutConn) Write(b []byte) (int, error) {
	if strings.Contains(string(b), "\nincr\r") && c.keep.Load() > 0 {
		c.in = io.LimitReader(c.Conn, c.keep.Swap(0))
	}
	return c.Conn.Write(b)
}

func TestDialCompletesAPipelineWhereverItIsCut(t *testing.T) {
	t.Parallel()
	var keep atomic.Int64
	ctx := bounded(t)
	db := dial(t, client.DialConfig{Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		return &cutConn{conn, &keep, conn}, err
	}}, start(t, 1).Nodes[0].Addr)
	for cut := 1; cut < len(":1\r\n:1\r\n_\r\n:2\r\n"); cut++ {
		keep.Store(int64(cut))
		p, key := db.Pipeline(), fmt.Sprint(cut)
		first, read, none, second := p.Incr(ctx, key), p.Exists(ctx, key), p.LPop(ctx, "none"), p.Incr(ctx, key)
		p.Exec(ctx)
		if err := errors.Join(first.Err(), read.Err(), second.Err()); err != nil || none.Err() != redis.Nil || first.Val() != 1 || read.Val() != 1 || second.Val() != 2 {
			t.Errorf("after %d bytes: %v, %v, %v, %v", cut, first, read, none, second)
		}
	}
}
