package client

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/short"
)

// errorReply is an error reply of a scripted server.
type errorReply string

func (e errorReply) Error() string { return string(e) }
func (errorReply) RedisError()     {}

const errNoLease = errorReply("NOLEASE no such lease")

// grantScripted grants lease 7 for 9 s. answer gets all later requests.
func grantScripted(t *testing.T, answer func(n int, request string) (any, error)) (*Lease, *script) {
	t.Helper()
	s := play(func(n int, request string) (any, error) {
		if n == 1 {
			return "7", nil
		}
		return answer(n, request)
	})
	l, err := Grant(t.Context(), s, LeaseConfig{TTL: 9 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Revoke() })
	return l, s
}

func TestLeaseLoss(t *testing.T) {
	short.Keep(t)
	for name, c := range map[string]struct {
		failure error
		want    time.Duration
	}{
		"NOLEASE":     {errNoLease, 6 * time.Second},
		"no response": {io.EOF, 3*time.Second + 8100*time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				l, s := grantScripted(t, func(n int, _ string) (any, error) {
					if n == 2 { // sent at 3 s; the slow reply must not extend the deadline
						time.Sleep(2 * time.Second)
						return int64(9000), nil
					}
					return nil, c.failure
				})
				ctx := l.Context(t.Context())
				<-ctx.Done()
				if got := time.Since(began); got != c.want || context.Cause(ctx) != ErrLost {
					t.Errorf("ended after %v with %v, want %v", got, context.Cause(ctx), c.want)
				}
				if err := l.Do(t.Context(), "SET", "k", "v").Err(); err != ErrLost {
					t.Errorf("Do: %v", err)
				}
				if err := l.Revoke(); err != ErrNotHeld || !slices.Contains(s.asked(), "LEASE REVOKE 7") {
					t.Errorf("Revoke: %v after %q", err, s.asked())
				}
			})
		})
	}
}

func TestGrantErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := play(func(int, string) (any, error) {
			time.Sleep(time.Minute)
			return "7", nil
		})
		if _, err := Grant(t.Context(), slow, LeaseConfig{TTL: -1}); err == nil || len(slow.asked()) > 0 {
			t.Errorf("negative TTL: %v", err)
		}
		if _, err := Grant(t.Context(), slow, LeaseConfig{}); !errors.Is(err, ErrLost) {
			t.Errorf("every grant slower than its TTL: %v", err)
		}
	})
}

func TestTTLWithLeaseIsRefused(t *testing.T) {
	l, s := grantScripted(t, func(int, string) (any, error) { return int64(1), nil })
	_, acquire := Acquire(t.Context(), s, "a", LockConfig{Lease: l, TTL: time.Second})
	_, try := TryAcquire(t.Context(), s, "a", LockConfig{Lease: l, TTL: time.Second})
	_, register := NewPool(s, "p").Register(t.Context(), "a", MemberConfig{Lease: l, TTL: time.Second})
	if acquire != errTTLWithLease || try != errTTLWithLease || register != errTTLWithLease {
		t.Error(acquire, try, register)
	}
}

// A request that the server grants after its caller has given up must not hold the lock for good.
func TestLeasedLockHasATTL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, s := grantScripted(t, func(int, string) (any, error) { return int64(1), nil })
		if _, err := TryAcquire(t.Context(), s, "door", LockConfig{Lease: l, Owner: "me/7"}); err != nil {
			t.Fatal(err)
		}
		if got, want := s.asked()[1], "LEASE DO 7 LOCK door me/7 9000"; got != want {
			t.Errorf("sent %q, want %q", got, want)
		}
	})
}

func TestLeasedLockNoticesItsDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, s := grantScripted(t, func(n int, request string) (any, error) {
			if strings.Contains(request, " TOKEN ") {
				return nil, redis.Nil
			}
			return int64(n), nil
		})
		lock, err := TryAcquire(t.Context(), s, "door", LockConfig{Lease: l})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(4 * time.Second)
		if lock.Err() != ErrLost || l.Err() != nil {
			t.Errorf("lock: %v, lease: %v, requests %q", lock.Err(), l.Err(), s.asked())
		}
	})
}

func TestAcquireEndsWithItsLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, s := grantScripted(t, func(_ int, request string) (any, error) {
			if strings.HasPrefix(request, "LEASE DO") {
				<-t.Context().Done()
			}
			return nil, errNoLease
		})
		began := time.Now()
		if _, err := Acquire(t.Context(), s, "door", LockConfig{Lease: l}); err != ErrLost || time.Since(began) != 3*time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}
