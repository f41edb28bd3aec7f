package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// LeaseConfig configures a Lease. The zero value is valid.
type LeaseConfig struct {
	// TTL is how long the server keeps the lease without a renewal. 0 means 10 s.
	// A TTL below a few seconds may not outlast a failover.
	TTL time.Duration
	// Name labels the lease in LEASE INFO and LEASE LIST. It need not be unique. Empty means
	// HOST:PID:RANDOM.
	Name string
	// RenewInterval is the time between renewals of the lease and of its locks. 0 means a third
	// of the TTL, which is also the most. A shorter one outlasts longer outages.
	RenewInterval time.Duration
	// ErrorLog is told why the lease was lost. nil means the standard logger.
	ErrorLog *log.Logger
}

// Lease is a server-side lease that is renewed in the background until it is
// revoked or lost. Everything attached to it, with Do, MemberConfig.Lease or
// LockConfig.Lease, is removed when it ends. A lost lease never recovers: grant a
// new one and attach again.
type Lease struct {
	db      Doer
	id      string
	renewal lease

	revoke    sync.Once
	revokeErr error
}

// Grant creates a lease and starts renewing it. ctx applies only to this call.
func Grant(ctx context.Context, db Doer, cfg LeaseConfig) (*Lease, error) {
	if err := cmp.Or(checkDuration("LeaseConfig.TTL", cfg.TTL), checkDuration("LeaseConfig.RenewInterval", cfg.RenewInterval)); err != nil {
		return nil, err
	}
	ttl := cmp.Or(cfg.TTL, defaultTTL)
	if cfg.RenewInterval > ttl/3 {
		return nil, fmt.Errorf("client: the RenewInterval %v is not between 0 and a third of the TTL", cfg.RenewInterval)
	}
	name := cmp.Or(cfg.Name, processName())
	id, sent, err := grantLease(ctx, db, ttl, name)
	if err != nil {
		return nil, err
	}
	l := &Lease{db: db, id: id}
	l.renewal.ttl, l.renewal.every, l.renewal.renew = ttl, cmp.Or(cfg.RenewInterval, ttl/3), l.renew
	l.renewal.onLoss = logLoss(cfg.ErrorLog, "lease", name)
	l.renewal.keep(sent)
	return l, nil
}

func grantLease(ctx context.Context, db Doer, ttl time.Duration, name string) (id string, sent time.Time, err error) {
	sent, err = timelyGrant(ttl, func() (err error) {
		if id != "" { // unlike a grant, a renewal runs between slow commands
			if held, _ := wasHeld(doRenewal(ctx, db, "LEASE", "RENEW", id)); held {
				return nil
			}
		}
		id, err = doIdempotent(ctx, db, "LEASE", "GRANT", millis(ttl), "NAME", name).Text() // a duplicate is empty and expires
		return err
	})
	return id, sent, err
}

func (l *Lease) renew(ctx context.Context) (held bool, err error) {
	return wasHeld(doEarly(ctx, l.db, "LEASE", "RENEW", l.id))
}

// ID returns the lease's id, as the LEASE commands take it.
func (l *Lease) ID() string { return l.id }

// Done is closed when the lease is lost or revoked.
func (l *Lease) Done() <-chan struct{} { return l.renewal.ctx.Done() }

// Err returns nil while the lease is held and ErrReleased after Revoke. It returns
// ErrLost once the server has replied NOLEASE, or 90% of the TTL has passed since
// the last confirmed renewal was sent. It does not contact the server.
func (l *Lease) Err() error { return l.renewal.err() }

// Context returns a context that ends with ctx or with the lease. In the second
// case, context.Cause returns ErrLost or ErrReleased.
func (l *Lease) Context(ctx context.Context) context.Context { return l.renewal.under(ctx) }

// Do runs a command with LEASE DO, which attaches its result to the lease. If the
// lease has ended, nothing is done and the error matches Err. The command runs at
// most once; see ErrUnknownOutcome.
func (l *Lease) Do(ctx context.Context, args ...any) *redis.Cmd {
	return l.attach(ctx, l.db, doOnce, args)
}

// attach sends a command under the lease with send, which decides about retries.
func (l *Lease) attach(ctx context.Context, db Doer, send sender, args []any) *redis.Cmd {
	args = append([]any{"LEASE", "DO", l.id}, args...)
	if err := l.Err(); err != nil {
		return failedCmd(ctx, args, err)
	}
	cmd := send(ctx, db, args...)
	if err := cmd.Err(); isNoLease(err) {
		l.renewal.lose(causeGone)
		cmd.SetErr(fmt.Errorf("%w: %w", l.Err(), err))
	} else {
		cmd.SetErr(typed(err))
	}
	return cmd
}

// Revoke ends the lease and removes everything attached to it. It returns
// ErrNotHeld if the lease was already lost. If no server can be reached, it fails
// and the lease expires by itself. Later calls return the same result.
func (l *Lease) Revoke() error {
	l.revoke.Do(func() {
		lost := l.Err() != nil // the server may still have it, so it is revoked anyway
		l.renewal.stop(ErrReleased)
		ctx, cancel := context.WithTimeout(context.Background(), l.renewal.ttl)
		defer cancel()
		revoke := releaseCmd{db: l.db, args: []any{"LEASE", "REVOKE", l.id}}
		revoked, err := revoke.send(ctx)
		if l.revokeErr = err; lost || err == nil && !revoked {
			l.revokeErr = ErrNotHeld
		}
	})
	return l.revokeErr
}

func isNoLease(err error) bool { return redis.HasErrorPrefix(err, "NOLEASE") }

var errTTLWithLease = errors.New("client: TTL and Lease cannot both be set")
