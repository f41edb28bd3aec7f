package client

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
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
		slow := play(func(n int, _ string) (any, error) {
			if n == 1 {
				time.Sleep(time.Minute)
			}
			return "7", nil
		})
		if _, err := Grant(t.Context(), slow, LeaseConfig{TTL: -1}); err == nil || len(slow.asked()) > 0 {
			t.Errorf("negative TTL: %v", err)
		}
		if _, err := Grant(t.Context(), slow, LeaseConfig{}); !errors.Is(err, ErrLost) {
			t.Errorf("grant slower than its TTL: %v", err)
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

// A lock under a lease never expires by itself, so its release must not be dropped.
func TestLeasedLockIsReleasedAfterAnOutage(t *testing.T) {
	for _, how := range []string{"unlocked", "abandoned"} {
		t.Run(how, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				var released atomic.Bool
				l, s := grantScripted(t, func(_ int, request string) (any, error) {
					switch {
					case strings.HasPrefix(request, "LEASE DO 7 LOCK door me/"):
						time.Sleep(time.Second)
					case strings.HasPrefix(request, "UNLOCK") && time.Since(began) < time.Minute:
						return nil, io.EOF
					case strings.HasPrefix(request, "UNLOCK"):
						released.Store(true)
					}
					return int64(1), nil
				})
				timeout := map[string]time.Duration{"unlocked": time.Hour, "abandoned": time.Millisecond}[how]
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				lock, err := Acquire(ctx, s, "door", LockConfig{Lease: l, Owner: "me"})
				if err == nil {
					err = lock.Unlock()
				}
				time.Sleep(2 * time.Minute)
				if err == nil || !released.Load() {
					t.Errorf("error %v, released %v", err, released.Load())
				}
			})
		})
	}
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
