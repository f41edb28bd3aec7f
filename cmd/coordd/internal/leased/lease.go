// Package leased holds a lock or a pool membership under a lease while a command runs. It
// implements coordd lock and coordd register.
package leased

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/wait"
	"coordd/resp"
)

const (
	renewalsPerTTL = 5
	maxLeaseName   = 256 // bytes; the server's limit
	// revokeAttempts is how many reply timeouts an exit may be delayed by.
	revokeAttempts = 3
)

var errLeaseEnded = errors.New("the lease expired or was revoked")

// Config is what locks and registrations have in common.
type Config struct {
	Cluster remote.Options
	DB      int
	TTL     time.Duration
	Command []string
	Log     *log.Logger
}

func (c *Config) renewInterval() time.Duration { return c.TTL / renewalsPerTTL }

// replyTimeout leaves time to try other nodes before the lease expires.
func (c *Config) replyTimeout() time.Duration {
	return min(cmp.Or(c.Cluster.Timeout, c.TTL), c.renewInterval())
}

func (c *Config) connect(ctx context.Context) (*remote.Session, error) {
	return c.Cluster.OpenSession(ctx, remote.SessionConfig{DB: c.DB, Timeout: c.replyTimeout(), Log: c.Log})
}

// lease is a server lease that is renewed in the background.
type lease struct {
	cfg     *Config
	session *remote.Session
	id      string

	ctx     context.Context // ends, with the cause, when renewals do
	stop    context.CancelCauseFunc
	workers sync.WaitGroup
	// renewed holds the latest confirmed renewal, until it is read, as the time it was sent.
	// The lease cannot expire within a TTL of that.
	renewed chan time.Time
}

// grant returns a lease that is renewed until it ends, ctx ends or revoke is called.
func (c *Config) grant(ctx context.Context, session *remote.Session, purpose string) (*lease, error) {
	name := processName() + " " + purpose
	name = strings.ToValidUTF8(name[:min(len(name), maxLeaseName)], "")
	reply, err := session.Call(ctx, "LEASE", "GRANT", millis(c.TTL), "NAME", name)
	if err != nil {
		return nil, err
	}
	l := &lease{cfg: c, session: session, id: reply.Str, renewed: make(chan time.Time, 1)}
	l.ctx, l.stop = context.WithCancelCause(ctx)
	l.workers.Go(l.keepAlive)
	return l, nil
}

func (l *lease) keepAlive() {
	for sent := time.Now(); wait.Sleep(l.ctx, l.cfg.renewInterval()-time.Since(sent)); {
		var err error
		if sent, err = l.renew(); err != nil {
			l.stop(err)
			return
		}
		select {
		case <-l.renewed:
		default:
		}
		l.renewed <- sent
	}
}

// renew returns when the successful attempt was sent. It outlasts any outage, because the
// server adds time without a leader to the lease.
func (l *lease) renew() (sent time.Time, err error) {
	_, err = l.retry(0, func(c *remote.Conn) (resp.Reply, error) {
		sent = time.Now()
		return c.Call("LEASE", "RENEW", l.id)
	})
	return sent, err
}

// retry is Session.Retry for as long as the lease lasts.
func (l *lease) retry(block time.Duration, attempt func(*remote.Conn) (resp.Reply, error)) (resp.Reply, error) {
	reply, err := l.session.Retry(l.ctx, block, attempt)
	if remote.Code(err) == "NOLEASE" {
		l.stop(errLeaseEnded)
	}
	if err != nil && l.ctx.Err() != nil {
		err = context.Cause(l.ctx)
	}
	return reply, err
}

func (l *lease) call(args ...string) (resp.Reply, error) {
	return l.retry(0, func(c *remote.Conn) (resp.Reply, error) { return c.Call(args...) })
}

// revoke ends the lease and whatever is attached to it. During an outage it soon gives up.
func (l *lease) revoke() {
	l.stop(nil)
	l.workers.Wait()
	if errors.Is(context.Cause(l.ctx), errLeaseEnded) {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), revokeAttempts*l.cfg.replyTimeout())
	defer cancel()
	_, err := l.session.Call(ctx, "LEASE", "REVOKE", l.id)
	if errors.Is(err, context.DeadlineExceeded) {
		err = errors.New("the cluster did not answer")
	}
	if err != nil && remote.Code(err) != "NOLEASE" {
		l.cfg.Log.Printf("lease %s is left to expire: %v", l.id, err)
	}
}

// processName tells an operator where to find this process.
func processName() string {
	host, _ := os.Hostname()
	return fmt.Sprintf("%s:%d", host, os.Getpid())
}

func millis(d time.Duration) string {
	return strconv.FormatInt((d + time.Millisecond - 1).Milliseconds(), 10)
}
