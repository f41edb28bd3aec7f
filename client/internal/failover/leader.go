package failover

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/retry"
)

const (
	// routeTimeout is the most that a route can cost a call.
	routeTimeout = 200 * time.Millisecond
	// minRoutedTime is the time that a call must have left, so that it can afford routeTimeout.
	minRoutedTime = time.Second
	// How long a leader is not used after a request has failed there, and after its address has failed the check.
	failurePause     = time.Second
	unreachablePause = 30 * time.Second
	// maxLinks limits a client's connections to one leader. Further requests go to its own node.
	maxLinks = 32
)

var errOtherProcess = errors.New("the address does not reach the leader")

// leader is one process that leads some groups. It is used once a check has reached it at its address.
type leader struct {
	ctx     context.Context // ends with close, or with the client
	close   context.CancelFunc
	cfg     Config
	db      int
	addr    string
	process int64

	mu      sync.Mutex // guards all below
	checked bool       // since the last failure
	checkAt time.Time  // the earliest next check
	busy    int        // links in use
	idle    []*link    // the most recently used is last
}

func newLeader(ctx context.Context, cfg Config, db int, addr string, process int64) *leader {
	l := &leader{cfg: cfg, db: db, addr: addr, process: process}
	l.ctx, l.close = context.WithCancel(ctx)
	context.AfterFunc(l.ctx, l.drop)
	return l
}

// try sends cmds, which are one attempt at requests, and reports whether all have succeeded. If not, whatever the
// reason, they must be sent to the client's own node.
func (l *leader) try(ctx context.Context, requests []*request, cmds []redis.Cmder) bool {
	if deadline, ok := ctx.Deadline(); ctx.Err() != nil || ok && time.Until(deadline) < minRoutedTime {
		return false
	}
	c := l.take()
	if c == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, routeTimeout)
	defer cancel()
	err := l.send(ctx, c, cmds)
	failed := func(err error) bool { return err != nil && !errors.Is(err, redis.Nil) }
	succeeded := !failed(err) && !slices.ContainsFunc(requests, func(r *request) bool { return failed(r.err()) })
	if !succeeded {
		for _, r := range requests {
			refused := failed(r.err()) && replied(r.err()) && !IsReply(r.err(), retry.Unknown)
			r.mayHaveRun = c.reached() && !refused
			r.reset()
		}
		l.drop()
	}
	l.put(c)
	return succeeded
}

// take returns nil if the leader cannot be used now. It starts a check if one is due.
func (l *leader) take() *link {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.checked && l.ctx.Err() == nil && time.Now().After(l.checkAt) {
		l.checkAt = time.Now().Add(unreachablePause)
		l.busy++
		go l.check(&link{})
	}
	if !l.checked || l.busy >= maxLinks {
		return nil
	}
	l.busy++
	if len(l.idle) == 0 {
		return &link{}
	}
	c := l.idle[len(l.idle)-1]
	l.idle = l.idle[:len(l.idle)-1]
	c.expiry.Stop()
	return c
}

// put takes back a link of take.
func (l *leader) put(c *link) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.busy--
	if !l.checked || c.broken {
		c.close()
		return
	}
	l.idle = append(l.idle, c)
	c.expiry = time.AfterFunc(routeIdle, func() { l.expire(c) })
}

func (l *leader) expire(c *link) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at := slices.Index(l.idle, c); at >= 0 {
		l.idle = slices.Delete(l.idle, at, at+1)
		c.close()
	}
}

// drop stops using the leader until it has been checked again. Links in use are closed when their requests end.
func (l *leader) drop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.checked {
		l.checked = false
		l.checkAt = time.Now().Add(failurePause)
	}
	for _, c := range l.idle {
		c.expiry.Stop()
		c.close()
	}
	l.idle = nil
}

// check finds out whether the address reaches the leader's process, with the client's credentials and TLS settings.
func (l *leader) check(c *link) {
	defer l.put(c)
	ctx, cancel := context.WithTimeout(l.ctx, maxProbeTimeout)
	defer cancel()
	err := l.send(ctx, c, []redis.Cmder{redis.NewCmd(ctx, "HELLO")}) // no ACL rule denies HELLO
	l.mu.Lock()
	defer l.mu.Unlock()
	l.checked = err == nil && l.ctx.Err() == nil
}

// send connects first if c is new. ctx must have a deadline, which ends any I/O.
func (l *leader) send(ctx context.Context, c *link, cmds []redis.Cmder) (err error) {
	if c.db == nil {
		socket, err := l.cfg.Dial(ctx, l.addr)
		if err != nil {
			c.broken = true
			return err
		}
		c.conn = &leaderConn{Conn: socket, want: l.process}
		c.db = newSingleConn(l.cfg, l.db, c.conn)
	}
	if len(cmds) == 1 {
		err = c.db.Process(ctx, cmds[0])
		cmds[0].SetErr(err)
	} else {
		err = processTogether(ctx, c.db, cmds)
	}
	c.broken = err != nil && !errors.Is(err, redis.Nil)
	return err
}

// link is one connection to a leader. Its zero value is not connected yet.
type link struct {
	db     *redis.Client
	conn   *leaderConn
	broken bool
	expiry *time.Timer // while it is idle
}

// reached reports whether the leader has answered the login, before which no request is sent.
func (c *link) reached() bool { return c.conn != nil && c.conn.process.Load() == c.conn.want }

func (c *link) close() {
	if c.db == nil {
		return
	}
	go func() { // a TLS connection writes as it closes, which may block
		c.db.Close()
		c.conn.Close()
	}()
}

// leaderConn fails unless its greeting is that of one process.
type leaderConn struct {
	net.Conn
	greeting
	want int64
}

func (c *leaderConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.note(b[:n])
	if n > 0 && c.process.Load() != c.want {
		return 0, errOtherProcess
	}
	return n, err
}
