package client_test

import (
	"context"
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
)

// lossyRig is a client whose replies a test can drop.
type lossyRig struct {
	lossyProxy
	t       *testing.T
	db      redis.UniversalClient
	failure error
}

// lose runs op with one reply to command dropped, and checks op's error.
func (r *lossyRig) lose(command string, want error, op func() error) {
	r.t.Helper()
	l := r.hold(command)
	l.failure <- r.failure
	if err := op(); !errors.Is(err, want) {
		r.t.Fatalf("%s: got %v, want %v", command, err, want)
	}
	ends(r.t, "a reply to "+command, l.dropped)
}

func (r *lossyRig) expect(want any, args ...any) {
	r.t.Helper()
	got, err := r.db.Do(r.t.Context(), args...).Result()
	if got != want || err != nil && !errors.Is(err, redis.Nil) {
		r.t.Errorf("%v: got %v, %v; want %v", args, got, err, want)
	}
}

func TestLostReply(t *testing.T) {
	t.Parallel()
	addr := start(t, 1).Nodes[0].Addr
	jobs := map[string]func(*lossyRig, context.Context, string){
		"lock": (*lossyRig).lock, "election": (*lossyRig).election, "pool": (*lossyRig).pool, "queue": (*lossyRig).queue,
		"lease": (*lossyRig).lease,
	}
	for _, kind := range []string{"plain", "failover", "cluster", "ring"} {
		for how, failure := range map[string]error{"closed": io.EOF, "timeout": os.ErrDeadlineExceeded} {
			for job, run := range jobs {
				t.Run(kind+"/"+how+"/"+job, func(t *testing.T) {
					r := &lossyRig{t: t, failure: failure}
					r.db = r.connect(kind, addr)
					defer r.db.Close()
					run(r, bounded(t), t.Name())
				})
			}
		}
	}
}

func (r *lossyRig) lock(ctx context.Context, name string) {
	var lock *client.Lock
	cfg := client.LockConfig{TTL: time.Minute}
	r.lose("LOCK", nil, func() (err error) { lock, err = client.Acquire(ctx, r.db, name, cfg); return err })
	r.lose("FENCE", client.ErrUnknownOutcome, func() error { return lock.Fence(ctx, "INCR", name+":n").Err() })
	r.expect("1", "GET", name+":n")
	r.lose("UNLOCK", nil, lock.Unlock)
	r.expect(nil, "LOCKINFO", name)
	r.lose("LOCK", nil, func() (err error) { lock, err = client.TryAcquire(ctx, r.db, name, cfg); return err })
	r.lose("UNLOCK", nil, lock.Unlock)
}

func (r *lossyRig) election(ctx context.Context, name string) {
	e := client.NewElection(r.db, name, client.ElectionConfig{TTL: time.Minute})
	r.lose("LOCK", nil, func() error { _, err := e.Campaign(ctx); return err })
	r.lose("LOCKINFO", nil, func() error { _, err := e.Leader(ctx); return err })
	r.lose("UNLOCK", nil, e.Resign)
	r.expect(nil, "LOCKINFO", name)
}

func (r *lossyRig) pool(ctx context.Context, name string) {
	pool := client.NewPool(r.db, name)
	var member *client.Member
	r.lose("SADD", nil, func() (err error) {
		member, err = pool.Register(ctx, "a", client.MemberConfig{TTL: time.Minute})
		return err
	})
	r.expect(int64(1), "SADD", name, "b")
	first := must[string](r.t)(pool.Pick(ctx))
	r.lose("PICK", client.ErrUnknownOutcome, func() error { _, err := pool.Pick(ctx); return err })
	r.expect(first, "PICK", name)
	r.lose("PICK", nil, func() error { _, err := pool.PickFor(ctx, "subject"); return err })
	r.lose("PICK", client.ErrUnknownOutcome, func() error { _, err := pool.PickLeast(ctx, 0); return err })
	load := must[*client.Load](r.t)(pool.PickLeast(ctx, 0))
	r.lose("PICKDONE", nil, func() error { return load.Done(ctx) })
	r.lose("REVOKE", nil, func() error { return member.Leave(ctx) })
	r.expect(int64(1), "SCARD", name)
}

func (r *lossyRig) lease(ctx context.Context, name string) {
	var lease *client.Lease
	var lock *client.Lock
	r.lose("GRANT", nil, func() (err error) {
		lease, err = client.Grant(ctx, r.db, client.LeaseConfig{TTL: time.Minute})
		return err
	})
	r.lose("SET", client.ErrUnknownOutcome, func() error { return lease.Do(ctx, "SET", name, "v").Err() })
	r.lose("SADD", nil, func() error {
		_, err := client.NewPool(r.db, name+":pool").Register(ctx, "a", client.MemberConfig{Lease: lease})
		return err
	})
	r.lose("LOCK", nil, func() (err error) {
		lock, err = client.TryAcquire(ctx, r.db, name+":lock", client.LockConfig{Lease: lease})
		return err
	})
	r.lose("UNLOCK", nil, lock.Unlock)
	r.lose("REVOKE", nil, lease.Revoke)
	r.expect(int64(0), "EXISTS", name, name+":pool", name+":lock")
}

func (r *lossyRig) queue(ctx context.Context, name string) {
	workOne := func(result error) error {
		var reported recorder
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		q := client.NewQueue(r.db, name, client.QueueConfig{Lease: time.Hour, RetryDelay: time.Hour, OnError: reported.note})
		err := q.Work(ctx, 1, func(context.Context, client.Item) error { stop(); return result })
		return errors.Join(append(reported.all(), err)...)
	}
	r.lose("QUEUEPUSH", client.ErrUnknownOutcome, func() error {
		return client.NewQueue(r.db, name, client.QueueConfig{}).Push(ctx, "a", "b", "c", "d")
	})
	r.expect(int64(4), "LLEN", name)
	r.lose("ACK", nil, func() error { return workOne(nil) })
	r.lose("NACK", nil, func() error { return workOne(errors.New("failed")) })
	r.lose("RESERVE", client.ErrUnknownOutcome, func() error { return workOne(nil) })
}

func TestLockIsNotResentAfterUnlock(t *testing.T) {
	t.Parallel()
	addr := start(t, 1).Nodes[0].Addr
	for _, lost := range []string{"grant", "renewal"} {
		t.Run(lost, func(t *testing.T) {
			t.Parallel()
			r := &lossyRig{t: t}
			r.db = r.connect("plain", addr)
			defer r.db.Close()
			var l *loss
			if lost == "grant" {
				l = r.hold("LOCK")
			}
			lock := must[*client.Lock](t)(client.Acquire(bounded(t), r.db, lost, client.LockConfig{Owner: "me", TTL: 6 * time.Second}))
			if lost == "renewal" {
				l = r.hold("LOCK")
			}
			ends(t, "the reply", l.dropped)
			_ = lock.Unlock() // on a stalled machine the lock has expired, which serves as well
			resent := r.hold("LOCK")
			resent.failure <- io.EOF
			l.failure <- io.EOF
			lock.WaitForRequests()
			if r.next.Load() != resent {
				t.Error("LOCK was sent after Unlock")
			}
		})
	}
}

func TestUnsentCommandIsRetried(t *testing.T) {
	t.Parallel()
	r := &lossyRig{t: t}
	r.db = redis.NewClient(&redis.Options{Addr: start(t, 1).Nodes[0].Addr, Dialer: r.dial, DialerRetries: 1})
	defer r.db.Close()
	r.refused.Store(2)
	if err := client.NewQueue(r.db, "jobs", client.QueueConfig{}).Push(bounded(t), "a"); err != nil {
		t.Fatal(err)
	}
	r.expect(int64(1), "LLEN", "jobs")
}

// The settings that docs/start/CLIENTS.md gives for commands sent without this package.
func TestDocumentedRetrySettings(t *testing.T) {
	t.Parallel()
	addrs := []string{start(t, 1).Nodes[0].Addr}
	r := &lossyRig{t: t, failure: io.EOF}
	for key, db := range map[string]redis.UniversalClient{
		"plain":    redis.NewClient(&redis.Options{Addr: addrs[0], Dialer: r.dial, MaxRetries: -1}),
		"failover": redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: addrs, Dialer: r.dial, MaxRetries: -1}),
		"ring":     redis.NewRing(&redis.RingOptions{Addrs: map[string]string{"one": addrs[0]}, Dialer: r.dial, MaxRetries: -1}),
		"cluster":  redis.NewClusterClient(&redis.ClusterOptions{Addrs: addrs, Dialer: r.dial, MaxRedirects: -1}),
	} {
		r.db = db
		r.lose("INCR", io.EOF, func() error { return db.Do(t.Context(), "INCR", key).Err() })
		r.expect("1", "GET", key)
		db.Close()
	}
}
