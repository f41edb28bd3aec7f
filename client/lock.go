package client

import (
	"cmp"
	"context"
	crand "crypto/rand"
	"errors"
	"fmt"
	"log"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client/internal/failover"
)

// LockConfig configures a Lock. The zero value is valid.
type LockConfig struct {
	// TTL is how long the server keeps the lock without a renewal. 0 means 10 s. A shorter TTL
	// frees a dead owner's lock sooner, but one below a few seconds may not outlast a
	// failover.
	TTL time.Duration
	// Owner is the holder's name in LOCKINFO. Empty means HOST:PID:RANDOM, new for each Lock.
	// Acquiring a lock again with the same owner shares the existing hold, which lets a
	// program resume after a restart. Doing so with Shared or Permits downgrades an exclusive
	// hold, whose Lock is then lost.
	Owner string
	// Shared acquires a read lock, which other shared owners can hold at the same time.
	Shared bool
	// Permits, if set, makes the lock a semaphore for that many owners. All owners must use
	// the same value. The server rejects it together with Shared.
	Permits int
	// Lease, if set, ends the lock together with the lease, and gives it the lease's TTL; TTL
	// must be 0. Owner gets a random suffix, unless it ends in "/" and the lease's ID.
	Lease *Lease
	// ErrorLog is told why the lock was lost, and when Acquire keeps waiting after OOM, DISKFULL
	// or BUSY. nil means the standard logger.
	ErrorLog *log.Logger
}

const defaultTTL = 10 * time.Second

// Lock is an acquired lock. It is renewed every third of its TTL until it is unlocked or lost.
type Lock struct {
	db     Doer
	name   string
	cfg    LockConfig
	unique bool // nobody else has this owner's name
	token  int64
	held   atomic.Bool // token and lease are there
	lease  lease

	session *lockSession   // after the acquisition, nil unless one of its requests may still run
	open    atomic.Int32   // those requests
	tries   sync.WaitGroup // those that do not wait
	fenced  atomic.Bool    // Fence has shown the loss

	keepUntil atomic.Pointer[time.Time] // set by KeepUntil
	refused   atomic.Bool               // a renewal got nil, so what the owner still holds is another Lock's

	returned atomic.Bool // Unlock has asked for its end, or is about to
	unlock   sync.Once
	unlocked error // what Unlock has returned
}

// Acquire waits until it holds the named lock or ctx ends. Waiters are served in order of
// arrival, up to the limit in the package documentation. If no server can be reached, it
// retries for one TTL. It outlasts another client's slow command. Once it waits for another
// owner, it also outlasts OOM, DISKFULL and BUSY. ctx applies only to this call, not to the Lock.
//
// When ctx ends, Acquire withdraws its requests before it returns, and releases what they were
// granted unless cfg names an Owner. It waits up to 2 s for that.
func Acquire(ctx context.Context, db Doer, name string, cfg LockConfig) (*Lock, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	if cfg.Lease != nil {
		waiting, stop := context.WithCancel(ctx)
		defer stop()
		ctx = cfg.Lease.Context(waiting)
	}
	l := newLock(db, name, cfg)
	if err := l.acquire(ctx, false); err != nil {
		return nil, err
	}
	return l, nil
}

// TryAcquire is Acquire without waiting. It returns ErrHeld if another owner holds the lock.
func TryAcquire(ctx context.Context, db Doer, name string, cfg LockConfig) (*Lock, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	l := newLock(db, name, cfg)
	defer l.endAcquisition()
	var g grant
	_, err := timelyGrant(l.cfg.TTL, func() error {
		l.open.Add(1)
		g = l.ask(ctx, l.session.request(doIdempotent).routed(routeTo(name)), 0)
		return g.err
	})
	if errors.Is(err, redis.Nil) {
		return nil, ErrHeld
	} else if err != nil {
		return nil, err
	}
	l.hold(g)
	return l, nil
}

func (cfg LockConfig) check() error {
	if cfg.Lease != nil && cfg.TTL != 0 {
		return errTTLWithLease
	}
	return checkDuration("LockConfig.TTL", cfg.TTL)
}

func newLock(db Doer, name string, cfg LockConfig) *Lock {
	l := &Lock{db: db, name: name, cfg: cfg, session: lockSessions.Get().(*lockSession)}
	l.cfg.TTL = cmp.Or(cfg.TTL, defaultTTL)
	l.lease.every = l.cfg.TTL / 3
	if cfg.Lease != nil {
		// The lock has a TTL of its own as well. Without one, a request that is granted after
		// its caller has given up would hold the lock for as long as the lease is renewed.
		l.lease.parent = &cfg.Lease.renewal
		l.cfg.TTL, l.lease.every = l.lease.parent.ttl, l.lease.parent.every
		if cfg.Owner != "" && !strings.HasSuffix(cfg.Owner, "/"+cfg.Lease.id) {
			l.cfg.Owner, l.unique = cfg.Owner+"/"+crand.Text(), true
		}
	}
	if l.cfg.Owner == "" {
		l.cfg.Owner, l.unique = processName(), true
	}
	l.lease.ttl, l.lease.renew, l.lease.late = l.cfg.TTL, l.renew, l.late
	l.lease.followUp = l.followUp
	l.lease.onLoss = logLoss(cfg.ErrorLog, "lock", name)
	return l
}

// grant is an answer to LOCK.
type grant struct {
	token int64
	sent  time.Time // when the request went off, at the latest
	err   error
}

// endAcquisition withdraws the requests of one that has failed. Otherwise Unlock does, if any is left.
func (l *Lock) endAcquisition() {
	switch {
	case l.open.Load() == 0:
		lockSessions.Put(l.session)
		l.session = nil
	case !l.held.Load():
		l.withdraw()
	}
}

// sharesOwner reports whether an UNLOCK under the owner's name might release another Lock's hold.
func (l *Lock) sharesOwner() bool { return !l.unique || l.refused.Load() }

// withdraw makes sure that no request gets the lock later, when the process may have exited. It also
// releases the lock, unless others may share its owner.
func (l *Lock) withdraw() {
	owner := l.cfg.Owner
	if l.sharesOwner() {
		if !routesOnce(l.db) {
			return
		}
		owner = crand.Text()
	}
	waiting, cancel := context.WithTimeout(context.Background(), stopGrace)
	defer cancel()
	_, _ = await(waiting, func() (any, error) { // if this fails, the lock expires
		defer lockSessions.Put(l.session)
		ctx, cancel := context.WithTimeout(context.Background(), l.cfg.TTL)
		defer cancel()
		_, err := (&releaseCmd{db: l.db, args: []any{"UNLOCK", l.name, owner}, session: l.session, route: routeTo(l.name)}).send(ctx)
		if l.session.bare.Load() {
			l.tries.Wait() // each releases its own grant
		}
		return nil, err
	}, nil)
}

// ask sends one request of the acquisition. It stays open unless it is known to have been turned down.
func (l *Lock) ask(ctx context.Context, send sender, wait time.Duration) grant {
	g := grant{sent: time.Now()}
	defer findLeader(l.db, wait)()
	if g.token, g.err = l.lock(ctx, send, wait); g.err != nil && !mayHaveRun(g.err) {
		l.open.Add(-1)
	}
	return g
}

// request asks once. What is granted when nobody listens any more is given up,
// unless the lock is held. go-redis stops retrying when listening ends, so it
// cannot take the lock again after Unlock.
func (l *Lock) request(listening context.Context, send sender, wait time.Duration, answers chan<- grant) {
	g := l.ask(listening, send, wait)
	select {
	case answers <- g:
	case <-listening.Done():
		if !l.isHeld() && (g.err == nil || mayHaveRun(g.err)) {
			l.late()
		}
	}
}

// hold begins to keep what was granted.
func (l *Lock) hold(g grant) {
	l.open.Add(-1)
	l.token = g.token
	l.lease.keep(g.sent)
	l.held.Store(true)
}

func (l *Lock) isHeld() bool { return l.held.Load() && l.lease.ctx.Err() == nil }

// lock is LOCK, waiting for so long at the server.
func (l *Lock) lock(ctx context.Context, send sender, wait time.Duration) (token int64, err error) {
	args := l.lockArgs(wait)
	if l.cfg.Lease != nil {
		return l.cfg.Lease.attach(ctx, l.db, send, args).Int64()
	}
	token, err = send(ctx, l.db, args...).Int64()
	return token, typed(err)
}

func (l *Lock) lockArgs(wait time.Duration) []any {
	args := []any{"LOCK", l.name, l.cfg.Owner, millis(l.cfg.TTL)}
	if wait > 0 {
		args = append(args, "WAIT", millis(wait))
	}
	if l.cfg.Shared {
		args = append(args, "SHARED")
	}
	if l.cfg.Permits != 0 {
		args = append(args, "PERMITS", l.cfg.Permits)
	}
	return args
}

// late is for a request that may have been granted when the lock was not wanted
// any more. If Unlock has still to ask, it asks for this one too.
func (l *Lock) late() {
	if l.held.Load() && errors.Is(context.Cause(l.lease.ctx), ErrReleased) && !l.returned.Load() {
		return
	}
	l.giveUp()
}

// giveUp ends a lock that was granted to nobody any more. Under a name that
// others may have, it ends by itself: it may be somebody's.
func (l *Lock) giveUp() {
	if l.sharesOwner() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), l.cfg.TTL)
	defer cancel()
	doIdempotent(ctx, l.db, "UNLOCK", l.name, l.cfg.Owner) // if this fails, the lock expires
}

// KeepUntil makes the server hold the lock until t at least, even if this process dies or the
// lock's Lease ends first. Unlock still releases it. It returns ErrLost if the lock was lost.
func (l *Lock) KeepUntil(ctx context.Context, t time.Time) error {
	if err := l.Err(); err != nil {
		return err
	}
	l.keepUntil.Store(&t)
	held, err := l.renewByToken(ctx, doIdempotent, max(l.cfg.TTL, time.Until(t)), "DETACH")
	if err == nil && !held {
		l.lease.lose(causeGone)
		return ErrLost
	}
	return err
}

// Token returns the fencing token, which exceeds those of all earlier holders. It does not
// change while the lock is held.
func (l *Lock) Token() int64 { return l.token }

// Name returns the name of the lock.
func (l *Lock) Name() string { return l.name }

// Owner returns the name under which the lock is held.
func (l *Lock) Owner() string { return l.cfg.Owner }

// Done is closed when the lock is lost or unlocked.
func (l *Lock) Done() <-chan struct{} { return l.lease.ctx.Done() }

// Err returns nil while the lock is held, ErrLost after it was lost, and ErrReleased after
// Unlock. It does not contact the server.
func (l *Lock) Err() error { return l.lease.err() }

// Deadline returns when the lock counts as lost unless a renewal is confirmed first. That is
// a tenth of the TTL before the server can expire it.
func (l *Lock) Deadline() time.Time { return l.lease.deadline() }

// Context returns a context that ends with ctx or with the lock. In the second case,
// context.Cause returns ErrLost or ErrReleased.
func (l *Lock) Context(ctx context.Context) context.Context { return l.lease.under(ctx) }

// Fence runs a write under the lock's fencing token. It fails with ErrFenced if another owner
// has acquired the lock since, even if this process has not noticed yet, and the lock is then lost. The first fenced
// write under a name also fails once the lock has expired or been released. args are the
// command, as for Do in go-redis; with a Cluster client, its keys need the lock's hash tag. The
// write runs at most once; see ErrUnknownOutcome.
func (l *Lock) Fence(ctx context.Context, args ...any) *redis.Cmd {
	all := append([]any{"FENCE", l.name, l.token}, args...)
	if err := l.Err(); errors.Is(err, ErrLost) && !l.fenced.Load() {
		return failedCmd(ctx, all, err)
	}
	waiting, cancel := withGrace(ctx, stopGrace)
	defer cancel()
	cmd, err := await(waiting, func() (*redis.Cmd, error) { return doOnce(ctx, l.db, all...), nil }, nil)
	if err != nil {
		cmd = failedCmd(ctx, all, failover.UnknownOutcome(err))
	}
	if redis.HasErrorPrefix(cmd.Err(), fmt.Sprintf("FENCED token %d ", l.token)) {
		l.fenced.Store(true)
		l.lease.lose("a write under its token was fenced")
	}
	if err := cmd.Err(); failover.SafeToRetry(err) || errors.Is(err, ErrUnknownOutcome) {
		cmd.SetErr(outageError{err})
	} else {
		cmd.SetErr(typed(err))
	}
	return cmd
}

// outageError is a Fence that failed because the cluster was unavailable. It lets Election.Run
// tell that from a network error of the leader's other work.
type outageError struct{ error }

func (e outageError) Unwrap() error { return e.error }

// Unlock releases the lock. It returns ErrNotHeld if the lock was already lost, in which case
// the caller's last work may have overlapped with another holder's. If no server can be
// reached, it fails and the lock expires by itself. Later calls return the same result.
func (l *Lock) Unlock() error {
	l.unlock.Do(func() {
		if l.Err() != nil {
			if l.unlocked = ErrNotHeld; l.session != nil {
				l.withdraw()
			}
			return
		}
		l.lease.attempts.Go(l.tries.Wait)
		l.lease.release()
		l.returned.Store(true)
		ctx, cancel := context.WithTimeout(context.Background(), l.cfg.TTL)
		defer cancel()
		unlock := releaseCmd{db: l.db, args: []any{"UNLOCK", l.name, l.cfg.Owner}, session: l.session, route: routeTo(l.name)}
		if !l.unique { // however late it arrives, it spares the owner's next hold
			unlock.args = append(unlock.args, "TOKEN", l.token)
		}
		released, err := unlock.send(ctx)
		if l.unlocked = err; err == nil && !released {
			l.unlocked = ErrNotHeld
			l.lease.onLoss(causeGone)
		}
	})
	return l.unlocked
}
