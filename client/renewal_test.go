package client

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
)

// These tests run in simulated time. Their sleeps stand for slow commands, or let renewals happen.

const (
	shortTTL     = 2 * time.Second
	errWrongType = errorReply("WRONGTYPE wrong kind of value")
)

// holdKinds start a hold that lasts until the test ends. The function that they return reports its loss.
var holdKinds = map[string]func(*testing.T, Doer) func() error{
	"lock": func(t *testing.T, db Doer) func() error { return holdLock(t, db, LockConfig{TTL: shortTTL}).Err },
	"leased lock": func(t *testing.T, db Doer) func() error {
		return holdLock(t, db, LockConfig{Lease: holdLease(t, db)}).Err
	},
	"lease":  func(t *testing.T, db Doer) func() error { return holdLease(t, db).Err },
	"member": func(t *testing.T, db Doer) func() error { return holdMember(t, db).Err },
	"tried lock": func(t *testing.T, db Doer) func() error {
		lock, err := TryAcquire(t.Context(), db, "door", LockConfig{TTL: shortTTL})
		succeed(t, err)
		t.Cleanup(func() { lock.Unlock() })
		return lock.Err
	},
	"kept lock": func(t *testing.T, db Doer) func() error {
		lock := holdLock(t, db, LockConfig{Lease: holdLease(t, db)})
		succeed(t, lock.KeepUntil(t.Context(), time.Now().Add(shortTTL)))
		return lock.Err
	},
	"reservation": func(t *testing.T, db Doer) func() error {
		held := make(chan context.Context)
		go NewQueue(db, "jobs", QueueConfig{Lease: shortTTL}).Work(t.Context(), 1, func(ctx context.Context, _ Item) error {
			held <- ctx
			<-t.Context().Done()
			return nil
		})
		return (<-held).Err
	},
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func holdLock(t *testing.T, db Doer, cfg LockConfig) *Lock {
	lock, err := Acquire(t.Context(), db, "door", cfg)
	succeed(t, err)
	t.Cleanup(func() { lock.Unlock() })
	return lock
}

func holdLease(t *testing.T, db Doer) *Lease {
	lease, err := Grant(t.Context(), db, LeaseConfig{TTL: shortTTL})
	succeed(t, err)
	t.Cleanup(func() { lease.Revoke() })
	return lease
}

func holdMember(t *testing.T, db Doer) *Member {
	member, err := NewPool(db, "web").Register(t.Context(), "a", MemberConfig{TTL: shortTTL})
	succeed(t, err)
	t.Cleanup(member.stop)
	return member
}

// simulate runs a subtest in simulated time, and lets its abandoned requests end.
func simulate(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			t.Cleanup(func() { time.Sleep(time.Hour) })
			test(t)
		})
	})
}

func grantAll(request string) (any, error) {
	switch {
	case strings.HasPrefix(request, "LEASE GRANT"):
		return "7", nil
	case strings.HasPrefix(request, "RESERVE"):
		return delivery(1, 0), nil
	}
	return int64(1), nil
}

// playSlow is a cluster with a slow command. left returns how long that still runs.
func playSlow(left func() time.Duration) *script {
	return play(func(_ int, request string) (any, error) {
		if left() > time.Second && strings.HasSuffix(request, " EARLY") {
			time.Sleep(time.Second)
			return "COMMITTED", nil
		}
		time.Sleep(left())
		return grantAll(request)
	})
}

func (s *script) count(part string) int {
	return len(slices.DeleteFunc(s.asked(), func(request string) bool { return !strings.Contains(request, part) }))
}

func TestHoldsOutlastASlowCommand(t *testing.T) {
	for kind, hold := range holdKinds {
		for _, after := range []time.Duration{time.Millisecond, time.Second} { // around the first renewal
			simulate(t, fmt.Sprintf("%s/after %v", kind, after), func(t *testing.T) {
				begins := time.Now().Add(after)
				lost := hold(t, playSlow(func() time.Duration {
					if time.Now().Before(begins) {
						return 0
					}
					return 30*time.Second - time.Since(begins)
				}))
				for range 40 {
					time.Sleep(time.Second)
					succeed(t, lost())
				}
			})
		}
	}
}

func TestGrantsBetweenSlowCommands(t *testing.T) {
	const slow, gap = 5 * time.Second, 250 * time.Millisecond
	for kind, hold := range holdKinds {
		simulate(t, kind, func(t *testing.T) {
			began := time.Now()
			lost := hold(t, playSlow(func() time.Duration { return slow - time.Since(began)%(slow+gap) }))
			if took := time.Since(began); took > slow+gap {
				t.Errorf("granted after %v", took)
			}
			time.Sleep(time.Minute)
			succeed(t, lost())
		})
	}
}

func TestRefusedRenewalIsALoss(t *testing.T) {
	for kind, hold := range holdKinds {
		if kind == "member" {
			continue // see TestHeartbeat
		}
		for _, refusal := range []error{redis.Nil, errNoLease, errWrongType} {
			simulate(t, fmt.Sprint(kind, "/", refusal), func(t *testing.T) {
				lost := hold(t, play(func(_ int, request string) (any, error) {
					if strings.HasSuffix(request, " EARLY") {
						return nil, refusal
					}
					return grantAll(request)
				}))
				time.Sleep(shortTTL / 2)
				if lost() == nil {
					t.Error("it still counts as held")
				}
			})
		}
	}
}

func TestDowngradeIsALoss(t *testing.T) {
	for name, c := range map[string]struct {
		cfg   LockConfig
		after time.Duration
		want  error
	}{
		"at once":   {LockConfig{TTL: shortTTL}, 0, ErrLost},
		"later":     {LockConfig{TTL: shortTTL}, time.Minute, ErrLost},
		"shared":    {LockConfig{TTL: shortTTL, Shared: true}, 0, nil},
		"semaphore": {LockConfig{TTL: shortTTL, Permits: 2}, 0, nil},
	} {
		simulate(t, name, func(t *testing.T) {
			began := time.Now()
			s := play(func(_ int, request string) (any, error) {
				if !strings.Contains(request, " TOKEN ") {
					return grantAll(request)
				}
				if strings.Contains(request, " EXCLUSIVE") && time.Since(began) > c.after {
					return nil, redis.Nil
				}
				time.Sleep(time.Second) // so that one is confirmed after the loss
				return "COMMITTED", nil
			})
			lock := holdLock(t, s, c.cfg)
			time.Sleep(c.after + shortTTL)
			if err := lock.Err(); err != c.want {
				t.Errorf("got %v, want %v", err, c.want)
			}
			time.Sleep(shortTTL)
			if s.count("UNLOCK") > 0 {
				t.Error("the inner hold was released")
			}
		})
	}
}

func TestWaiterTellsASlowCommandFromAnOutage(t *testing.T) {
	for _, failure := range []error{os.ErrDeadlineExceeded, errorReply("CLUSTERDOWN timed out")} {
		for cause, want := range map[string]error{"slow command": nil, "outage": failure} {
			simulate(t, fmt.Sprint(cause, "/", failure), func(t *testing.T) {
				began := time.Now()
				lock, err := Acquire(t.Context(), play(func(_ int, request string) (any, error) {
					switch {
					case time.Since(began) > 30*time.Second:
						return grantAll(request)
					case want == nil && strings.HasSuffix(request, " EARLY"):
						return "COMMITTED", nil
					}
					time.Sleep(5 * time.Second)
					return nil, failure
				}), "door", LockConfig{TTL: shortTTL})
				if err == nil {
					lock.Unlock()
				}
				if !errors.Is(err, want) {
					t.Errorf("got %v, want %v", err, want)
				}
			})
		}
	}
}

func TestHeartbeat(t *testing.T) {
	const (
		own      = "PEXPIREMEMBER web a 2000 LEASE 7 EARLY"
		detached = "PEXPIREMEMBER web a 2000 LEASE 0 EARLY"
		plain    = "PEXPIREMEMBER web a 2000"
		look     = "PTTL web a"
		add      = "LEASE DO 7 SADD web a"
		setTTL   = "PEXPIREMEMBER web a 2000 LEASE 7"
		no       = int64(0)
	)
	for name, c := range map[string]struct {
		replies map[string]any // other than 1
		want    []string
	}{
		"attached":     {nil, []string{own}},
		"detached":     {map[string]any{own: no}, []string{own, detached}},
		"slow command": {map[string]any{own: "COMMITTED", detached: no}, []string{own, detached}},
		"succeeded":    {map[string]any{own: no, detached: no}, []string{own, detached, look}},
		"removed":      {map[string]any{own: no, detached: no, look: int64(-2)}, []string{own, detached, look, add, setTTL}},
		"removed, without PTTL": {
			map[string]any{own: no, detached: no, look: errorReply("NOPERM"), plain: no}, []string{own, detached, look, plain, add, setTTL},
		},
	} {
		simulate(t, name, func(t *testing.T) {
			s := play(func(_ int, request string) (any, error) {
				switch reply := c.replies[request].(type) {
				case nil:
					return grantAll(request)
				case error:
					return nil, reply
				default:
					return reply, nil
				}
			})
			var told atomic.Bool
			member := holdMember(t, s)
			member.OnError(func(err error) { told.Store(errors.Is(err, ErrLost)) })
			before := len(s.asked())
			time.Sleep(shortTTL / 2)
			succeed(t, member.Err())
			got := slices.DeleteFunc(s.asked()[before:], func(request string) bool { return request == "LEASE RENEW 7 EARLY" })
			if !slices.Equal(got, c.want) || told.Load() != slices.Contains(c.want, add) {
				t.Errorf("sent %q, want %q; reported a loss: %v", got, c.want, told.Load())
			}
		})
	}
}

func TestMemberRenewsItsLeaseWhileItIsAdded(t *testing.T) {
	for name, adds := range map[string]int32{"by Register": 1, "by a heartbeat": 2} {
		simulate(t, name, func(t *testing.T) {
			var added atomic.Int32
			s := play(func(_ int, request string) (any, error) {
				switch {
				case strings.Contains(request, "SADD") && added.Add(1) == adds:
					time.Sleep(10 * shortTTL)
				case strings.HasPrefix(request, "PEXPIREMEMBER"):
					return int64(0), nil
				case strings.HasPrefix(request, "PTTL"):
					return int64(-2), nil
				}
				return grantAll(request)
			})
			end := time.Now().Add(10*shortTTL + time.Millisecond)
			holdMember(t, s)
			time.Sleep(time.Until(end))
			if got := s.count("LEASE RENEW"); got != 30 {
				t.Errorf("%d renewals in 10 TTLs", got)
			}
		})
	}
}

// For the race detector.
func TestUnlockAsARenewalStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for range 200 {
			s := play(func(_ int, request string) (any, error) {
				time.Sleep(time.Millisecond)
				return grantAll(request)
			})
			lock := holdLock(t, s, LockConfig{TTL: shortTTL})
			time.Sleep(shortTTL/3 - time.Millisecond)
			succeed(t, lock.Unlock())
		}
		time.Sleep(shortTTL) // for the last renewal
	})
}
