package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	defaultAttempts = 3
	defaultDownFor  = 5 * time.Second
	// poolTimeout limits the retries of a pool command. It outlasts a failover.
	poolTimeout = 15 * time.Second
)

// TransportConfig configures a Transport. The zero value is valid.
type TransportConfig struct {
	// Host is the URL host that stands for the pool. Empty means the pool's name.
	// Requests for other hosts, such as redirects, go to Base unchanged.
	Host string
	// Base sends the requests. nil means http.DefaultTransport. For HTTPS it checks
	// the certificate against the member's address unless it has a ServerName.
	// Its proxy, if any, is asked for the member's address. That fails if Base is a wrapper
	// that clones requests, as for tracing: put such a wrapper around the Transport instead.
	Base http.RoundTripper
	// Least picks the member with the fewest open requests instead of round robin.
	Least bool
	// TicketTTL is the longest that a request counts as open with Least. 0 means 30 s.
	TicketTTL time.Duration
	// Attempts is the most members that one request is sent to. 0 means 3.
	Attempts int
	// DownFor is how long a failing member is out of rotation. 0 means 5 s.
	DownFor time.Duration
	// OnError, if set, is called when a member cannot be marked down or a ticket cannot be
	// returned, and when an outage begins or ends (ErrFallbackEnded), which otherwise goes to the
	// standard logger. It may be called from several goroutines at once.
	OnError func(error)
}

// Transport is an http.RoundTripper that sends each request to a member of a pool.
// Members are host:port addresses. The Host header is not changed, except by an HTTP proxy.
//
// A member that cannot be reached, or fails before it has sent response headers, is
// marked down for all clients of the pool, with the kind of failure as the reason.
// A response is never a failure, whatever its status, and neither is the caller's
// cancellation, deadline or invalid request.
// The last member is never marked, and failures after a connection was made mark at
// most half of the members, because the request itself may be the cause.
//
// A failed request is sent to another member if no connection was made or if it is
// idempotent by net/http's rule: GET, HEAD, OPTIONS, TRACE or an Idempotency-Key
// header. A request whose body may have been read also needs GetBody, which
// http.NewRequest sets for in-memory readers.
//
// While the cluster does not answer, requests go to the members last seen; see Pool.WithFallback.
type Transport struct {
	pool *Pool
	cfg  TransportConfig
}

// NewTransport returns a Transport for pool. It does not contact the server.
func NewTransport(pool *Pool, cfg TransportConfig) *Transport {
	cfg.Host = cmp.Or(cfg.Host, pool.name)
	cfg.Attempts = cmp.Or(cfg.Attempts, defaultAttempts)
	cfg.DownFor = cmp.Or(cfg.DownFor, defaultDownFor)
	if cfg.Base == nil {
		cfg.Base = http.DefaultTransport
	}
	return &Transport{pool.WithFallback(cfg.OnError), cfg}
}

// RoundTrip implements http.RoundTripper. The error matches ErrNoMember if no member
// is in rotation. The response's Request has the member's address in its URL.
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL == nil || !strings.EqualFold(req.URL.Host, t.cfg.Host) {
		return t.cfg.Base.RoundTrip(req)
	}
	resp, err := t.balance(req)
	if _, isNetError := err.(net.Error); err != nil && !isNetError && isTimeout(err) {
		err = timeoutError{err}
	}
	return resp, err
}

// timeoutError shows the timeout inside an error, since url.Error and os.IsTimeout do not unwrap.
type timeoutError struct{ error }

func (e timeoutError) Unwrap() error { return e.error }
func (timeoutError) Timeout() bool   { return true }
func (timeoutError) Temporary() bool { return true }

// balance tries members until one responds.
func (t *Transport) balance(req *http.Request) (*http.Response, error) {
	var tried []string
	var failures error
	for body := newSharedBody(req.Body); ; {
		load, err := t.pick(req.Context(), tried)
		if err != nil {
			body.giveUp()
			return nil, errors.Join(failures, fmt.Errorf("picking from pool %q: %w", t.pool.name, err))
		}
		attempt := &httpAttempt{req: req}
		resp, err := t.cfg.Base.RoundTrip(attempt.request(t.cfg.Base, load.Member, body))
		if err == nil {
			body.giveUp()
			t.releaseOnClose(resp, load)
			return resp, nil
		}
		t.release(load)
		if attempt.callerFailed(err) {
			body.giveUp()
			return nil, err
		}
		if attempt.memberFailed(err) {
			t.markDown(req.Context(), load.Member, attempt.connected.Load(), err)
		}
		tried = append(tried, load.Member)
		failures = errors.Join(failures, fmt.Errorf("member %q: %w", load.Member, err))
		if len(tried) >= t.cfg.Attempts || !attempt.canRetry(err) {
			body.giveUp()
			return nil, failures
		}
		if body.takeBack() {
			continue
		}
		body.giveUp()
		if req.GetBody == nil {
			return nil, failures
		}
		fresh, err := req.GetBody()
		if err != nil {
			return nil, errors.Join(failures, err)
		}
		body = newSharedBody(fresh)
	}
}

// CloseIdleConnections passes the call of http.Client on to Base.
func (t *Transport) CloseIdleConnections() {
	(&http.Client{Transport: t.cfg.Base}).CloseIdleConnections()
}

// pick chooses a member. Without Least, the Load has no ticket.
func (t *Transport) pick(ctx context.Context, except []string) (*Load, error) {
	err := cmp.Or(checkDuration("TransportConfig.TicketTTL", t.cfg.TicketTTL), checkDuration("TransportConfig.DownFor", t.cfg.DownFor))
	if err != nil {
		return nil, err
	}
	r := pickRequest{least: t.cfg.Least, ticketTTL: t.cfg.TicketTTL, except: except}
	return fallbackOf(t.pool).pick(ctx, t.pool, r, t.pool.askRepeatedly)
}

// release returns load's ticket in the background, to keep a write off the caller's path.
func (t *Transport) release(load *Load) {
	if load.ticket != 0 {
		go t.maintain("returning a ticket of", load.Member, load.Done)
	}
}

// markDown returns when the member is marked, ctx ends or the cluster is slow. Marking continues then.
func (t *Transport) markDown(ctx context.Context, member string, received bool, failure error) {
	if outage := fallbackOf(t.pool).markDown(member, t.cfg.DownFor); outage {
		return
	}
	marked := make(chan struct{})
	go func() {
		defer close(marked)
		t.maintain("marking down", member, func(ctx context.Context) error {
			return t.pool.markDown(ctx, member, t.cfg.DownFor, received, markReason(failure, received))
		})
	}()
	select {
	case <-marked:
	case <-ctx.Done():
	case <-time.After(fallbackAfter):
	}
}

// maintain runs a pool command on which no request depends, for at most poolTimeout.
func (t *Transport) maintain(action, member string, command func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), poolTimeout)
	defer cancel()
	if err := repeat(ctx, func() error { return command(ctx) }); err != nil && t.cfg.OnError != nil {
		t.cfg.OnError(fmt.Errorf("client: %s member %q of pool %q: %w", action, member, t.pool.name, err))
	}
}

func (t *Transport) releaseOnClose(resp *http.Response, load *Load) {
	if !t.cfg.Least || !hasBody(resp.Body) {
		t.release(load)
		return
	}
	body := &ticketBody{resp.Body, sync.OnceFunc(func() { t.release(load) })}
	if w, ok := resp.Body.(io.Writer); ok { // 101 Switching Protocols
		resp.Body = upgradedBody{body, w}
		return
	}
	resp.Body = body
}

// ticketBody is a response body that returns a ticket when it is closed.
type ticketBody struct {
	io.ReadCloser
	release func()
}

func (b *ticketBody) Close() error {
	defer b.release()
	return b.ReadCloser.Close()
}

// upgradedBody is a ticketBody that is a whole connection.
type upgradedBody struct {
	*ticketBody
	io.Writer
}

// CloseWrite ends only the caller's side, as httputil.ReverseProxy does when its own client has.
func (b upgradedBody) CloseWrite() error {
	if conn, ok := b.Writer.(interface{ CloseWrite() error }); ok {
		return conn.CloseWrite()
	}
	return fmt.Errorf("CloseWrite: %w", http.ErrNotSupported)
}
