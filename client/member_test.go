package client_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/testrig/cluster"
)

// memberRig registers instances of the member "a", with a lease of the caller's or without.
type memberRig struct {
	*testing.T
	ctx    context.Context
	db     *redis.Client
	leased bool
}

func (r memberRig) register(db *redis.Client, ttl time.Duration, weight float64) *client.Member {
	r.Helper()
	cfg := client.MemberConfig{TTL: ttl, Weight: weight}
	if r.leased {
		cfg.TTL, cfg.Lease = 0, must[*client.Lease](r.T)(client.Grant(r.ctx, db, client.LeaseConfig{TTL: ttl}))
	}
	return must[*client.Member](r.T)(client.NewPool(db, r.Name()).Register(r.ctx, "a", cfg))
}

func (r memberRig) leave(m *client.Member) {
	r.Helper()
	if err := m.Leave(r.ctx); err != nil {
		r.Fatal(err)
	}
}

// has checks what PICK returns.
func (r memberRig) has(want string) error {
	if got, err := r.db.Do(r.ctx, "PICK", r.Name()).Text(); got != want || err != nil && !errors.Is(err, redis.Nil) {
		return fmt.Errorf("picked %q, %v; want %q", got, err, want)
	}
	return nil
}

func (r memberRig) expect(when, want string) {
	r.Helper()
	if err := r.has(want); err != nil {
		r.Errorf("%s: %v", when, err)
	}
}

func (r memberRig) successorStays() {
	old, successor := r.register(r.db, time.Hour, 1), r.register(r.db, time.Hour, 2)
	r.leave(old)
	r.expect("after the old instance has left", "a")
	r.leave(successor)
	r.expect("after both have left", "")
}

func (r memberRig) predecessorReturns() {
	r.register(r.db, 3*time.Second, 1)
	r.leave(r.register(r.db, time.Hour, 1))
	cluster.Poll(r, within, "the running instance to return", func() error { return r.has("a") })
}

func (r memberRig) rewrittenLeaves() {
	m := r.register(r.db, time.Hour, 1)
	r.db.ZAdd(r.ctx, r.Name(), redisZ("a", 5))
	r.leave(m)
	r.expect("after Leave", "")
}

func (r memberRig) rewrittenExpires() {
	dying := redis.NewClient(&redis.Options{Addr: r.db.Options().Addr})
	r.register(dying, 3*time.Second, 1)
	r.db.ZAdd(r.ctx, r.Name(), redisZ("a", 5))
	dying.Close()
	cluster.Poll(r, within, "the member to expire", func() error { return r.has("") })
}

func (r memberRig) joinsEitherType() {
	for weight, create := range [][]any{{"ZADD", r.Name(), 0, "b"}, {"SADD", r.Name(), "b"}} {
		r.db.Del(r.ctx, r.Name())
		r.db.Do(r.ctx, create...)
		r.db.Do(r.ctx, "PICKMARK", r.Name(), "b", "DOWN")
		m := r.register(r.db, time.Hour, float64(weight))
		r.expect("after Register", "a")
		r.leave(m)
		r.expect("after Leave", "")
	}
}

func TestRegistration(t *testing.T) {
	t.Parallel()
	db := connect(t, start(t, 1).Nodes[0])
	for name, test := range map[string]func(memberRig){
		"successor stays": memberRig.successorStays, "predecessor returns": memberRig.predecessorReturns,
		"rewritten leaves": memberRig.rewrittenLeaves, "rewritten expires": memberRig.rewrittenExpires,
		"joins either type": memberRig.joinsEitherType,
	} {
		for _, leased := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/leased=%v", name, leased), func(t *testing.T) {
				t.Parallel()
				test(memberRig{t, bounded(t), db, leased})
			})
		}
	}
}
