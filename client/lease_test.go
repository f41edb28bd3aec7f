package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/short"
)

// script stands in for a server: it answers requests as a test says.
type script struct {
	answer func(n int, request string) (any, error) // n counts from 1

	mu    sync.Mutex
	calls []string
	times []time.Time // when each arrived
	news  chan struct{}
}

func play(answer func(n int, request string) (any, error)) *script {
	return &script{answer: answer, news: make(chan struct{}, 1)}
}

// Do implements Doer.
func (s *script) Do(_ context.Context, args ...any) *redis.Cmd {
	words := make([]string, len(args))
	for i, a := range args {
		words[i] = fmt.Sprint(a)
	}
	request := strings.Join(words, " ")
	s.mu.Lock()
	s.calls, s.times = append(s.calls, request), append(s.times, time.Now())
	n := len(s.calls)
	s.mu.Unlock()
	select {
	case s.news <- struct{}{}:
	default:
	}
	return redis.NewCmdResult(s.answer(n, request))
}

func (s *script) asked() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.calls)
}

// await waits until a request has come.
func (s *script) await(t *testing.T, request string) {
	t.Helper()
	timeout := time.After(20 * time.Second)
	for !slices.Contains(s.asked(), request) {
		select {
		case <-s.news:
		case <-timeout:
			t.Fatalf("%q did not come, only %q", request, s.asked())
		}
	}
}

// isLost waits until a lock is.
func isLost(t *testing.T, l *Lock) {
	t.Helper()
	select {
	case <-l.Done():
	case <-time.After(20 * time.Second):
		t.Fatal("the lock was not lost")
	}
	if err := l.Err(); !errors.Is(err, ErrLost) {
		t.Fatal(err)
	}
}

// A grant is counted from before its request came to the server, and less than its
// whole time; one that took over two thirds of it is renewed first.
func TestTimeIsCountedFromTheRequest(t *testing.T) {
	const ttl = time.Second
	for name, held := range map[string]time.Duration{"at once": 0, "waited briefly": ttl / 2, "waited for": ttl * 7 / 10} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := play(func(n int, _ string) (any, error) {
					if n == 1 {
						time.Sleep(held) // the lock is another's so long
					}
					return int64(7), nil
				})
				lock, err := Acquire(t.Context(), s, "door", LockConfig{TTL: ttl, Owner: "me"})
				if err != nil {
					t.Fatal(err)
				}
				defer lock.Unlock()
				want := []string{"LOCK door me 1000 WAIT 1000"}
				if held > ttl*2/3 {
					want = append(want, "LOCK door me 1000")
				}
				if !slices.Equal(s.asked(), want) {
					t.Errorf("requests %q", s.asked())
				}
				s.mu.Lock()
				granted := s.times[len(s.times)-1]
				s.mu.Unlock()
				if lost := lock.lease.until.Sub(granted); lost != ttl*9/10 || lock.Token() != 7 {
					t.Errorf("token %d, lost %v after the request came", lock.Token(), lost)
				}
			})
		})
	}
}

// A renewal that is granted when the lock counts as lost is given up.
func TestLateGrantIsGivenUp(t *testing.T) {
	lost := make(chan struct{})
	s := play(func(n int, request string) (any, error) {
		switch {
		case n == 1:
			return int64(7), nil
		case strings.HasPrefix(request, "LOCK"):
			<-lost
			return int64(7), nil
		}
		return int64(1), nil
	})
	lock, err := Acquire(t.Context(), s, "door", LockConfig{TTL: 300 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	isLost(t, lock)
	close(lost)
	s.await(t, "UNLOCK door "+lock.Owner())
}

// What is granted to an Acquire that has given up is given back, unless its
// owner's name may be somebody's who wants it.
func TestAbandonedGrantIsGivenUp(t *testing.T) {
	for _, owner := range []string{"", "me"} {
		given, asked := make(chan struct{}), make(chan string, 10)
		s := play(func(_ int, request string) (any, error) {
			if strings.HasPrefix(request, "LOCK") {
				asked <- request
				<-given
			}
			return int64(1), nil
		})
		ctx, cancel := context.WithCancel(t.Context())
		l := newLock(s, "door", LockConfig{Owner: owner})
		failed := make(chan error)
		go func() { failed <- l.acquire(ctx, false) }()
		<-asked
		cancel()
		if err := <-failed; !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		close(given)
		l.lease.attempts.Wait()
		unlocks := slices.DeleteFunc(s.asked(), func(request string) bool { return strings.HasPrefix(request, "LOCK") })
		if (len(unlocks) > 0) != (owner == "") {
			t.Errorf("owner %q: %q", owner, s.asked())
		}
	}
}

// A renewal that is on its way when the lock is given back comes before its
// UNLOCK, or is followed by another.
func TestUnlockComesLast(t *testing.T) { synctest.Test(t, unlockComesLast) }

func unlockComesLast(t *testing.T) {
	renewing, goOn := make(chan struct{}), make(chan struct{})
	s := play(func(n int, request string) (any, error) {
		if n == 2 {
			close(renewing)
			<-goOn
		}
		return int64(7), nil
	})
	lock, err := Acquire(t.Context(), s, "door", LockConfig{TTL: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	<-renewing
	ended := make(chan error)
	go func() { ended <- lock.Unlock() }()
	s.await(t, "UNLOCK door "+lock.Owner()) // the renewal takes longer than Unlock waits
	before := len(s.asked())
	close(goOn)
	if err := <-ended; err != nil {
		t.Error(err)
	}
	lock.lease.attempts.Wait()
	if all := s.asked(); len(all) != before+1 || all[before] != "UNLOCK door "+lock.Owner() {
		t.Errorf("requests %q", all)
	}
}

// A request that has no answer is asked again beside it.
func TestRenewalThatHangs(t *testing.T) { synctest.Test(t, renewalThatHangs) }

func renewalThatHangs(t *testing.T) {
	hanging := make(chan struct{})
	defer close(hanging)
	s := play(func(n int, _ string) (any, error) {
		if n == 2 {
			<-hanging
		}
		return int64(7), nil
	})
	lock, err := Acquire(t.Context(), s, "door", LockConfig{TTL: time.Second, Owner: "me"})
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Unlock()
	time.Sleep(time.Minute)
	if err := lock.Err(); err != nil {
		t.Fatal(err)
	}
}

// A lock that is held for long keeps nothing of works that are over.
func TestContextIsForgotten(t *testing.T) { synctest.Test(t, contextIsForgotten) }

func contextIsForgotten(t *testing.T) {
	s := play(func(int, string) (any, error) { return int64(7), nil })
	lock, err := Acquire(t.Context(), s, "door", LockConfig{})
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Unlock()
	type key struct{}
	work := func() weak.Pointer[[1024]byte] {
		load := new([1024]byte)
		ctx, end := context.WithCancel(context.WithValue(t.Context(), key{}, load))
		under := lock.Context(ctx)
		end()
		<-under.Done()
		return weak.Make(load)
	}
	load := work()
	synctest.Wait()
	runtime.GC()
	if load.Value() != nil {
		t.Error("the lock holds the context of a work that has ended")
	}
}

// A candidate stands again when the servers were away for longer than a TTL, and
// no more when they refuse it or its connection was closed.
func TestElectionOutlivesAnOutage(t *testing.T) {
	short.Keep(t)
	synctest.Test(t, electionOutlivesAnOutage)
}

func electionOutlivesAnOutage(t *testing.T) {
	const ttl, outage = 2 * time.Second, 7 * time.Second
	began, enough := time.Now(), errors.New("enough")
	s := play(func(int, string) (any, error) {
		if time.Since(began) < outage {
			return nil, errors.New("connection refused")
		}
		return int64(7), nil
	})
	err := NewElection(s, "chief", ElectionConfig{TTL: ttl}).Run(t.Context(), func(context.Context, *Lock) error { return enough })
	if !errors.Is(err, enough) || time.Since(began) > outage+ttl {
		t.Errorf("after %v: %v", time.Since(began), err)
	}
	for _, refusal := range []error{redis.ErrClosed, context.Canceled} {
		ctx, cancel := context.WithCancel(t.Context())
		s := play(func(int, string) (any, error) {
			if refusal == context.Canceled {
				cancel()
			}
			return nil, refusal
		})
		if err := NewElection(s, "chief", ElectionConfig{TTL: ttl}).Run(ctx, nil); !errors.Is(err, refusal) {
			t.Errorf("%v ends it with %v", refusal, err)
		}
		cancel()
	}
}

func TestElectionOutlivesAFailedFence(t *testing.T) {
	short.Keep(t)
	refused := &net.OpError{Op: "dial", Err: errors.New("connection refused")}
	for _, failure := range []error{io.EOF, refused, errorReply("CLUSTERDOWN no leader"), errorReply("UNKNOWN outcome")} {
		s := play(func(_ int, request string) (any, error) {
			if strings.HasPrefix(request, "FENCE") {
				return nil, failure
			}
			return int64(7), nil
		})
		terms := 0
		err := NewElection(s, "chief", ElectionConfig{}).Run(t.Context(), func(ctx context.Context, term *Lock) error {
			if terms++; terms == 1 {
				return term.Fence(ctx, "SET", "plan", 1).Err()
			}
			return refused // by another service
		})
		if err != refused || terms != 2 {
			t.Errorf("%v: Run returned %v after %d terms", failure, err, terms)
		}
	}
}
