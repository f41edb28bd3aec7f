package remote

import (
	"context"
	"errors"
	"log"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"coordd/internal/retry"
	"coordd/resp"
)

var sessionBackoff = retry.Backoff{Min: 25 * time.Millisecond, Max: 500 * time.Millisecond, Jitter: true}

// SessionConfig adapts a Session to its subcommand.
type SessionConfig struct {
	DB      int
	Timeout time.Duration // how long a node may take to reply before another is tried; 0 means no limit
	Log     *log.Logger   // gets one line when an outage starts and one when it ends
}

// Session runs commands through node failures and elections. It is safe for concurrent use.
// All calls use one node and leave it together, so any call that finds the node frozen also
// rescues those that are blocked on it.
type Session struct {
	cfg     SessionConfig
	given   []endpoint // from the options
	failing atomic.Bool

	turn  chan struct{} // a mutex that can be given up; guards node and known
	node  *node         // the node last connected to
	known []endpoint    // given and discovered, in the order in which to try them
}

// node holds the connections to one server.
type node struct {
	endpoint endpoint
	ctx      context.Context // its end closes the connections
	leave    context.CancelFunc

	mu   sync.Mutex // guards idle
	idle []*Conn
}

// OpenSession fails if no node can be reached now. Later outages are waited out.
func (o *Options) OpenSession(ctx context.Context, cfg SessionConfig) (*Session, error) {
	given, err := o.endpoints()
	if err != nil {
		return nil, err
	}
	c, err := o.Dial(ctx)
	if err != nil {
		return nil, err
	}
	s := &Session{cfg: cfg, given: given, known: given, turn: make(chan struct{}, 1)}
	s.adopt(c)
	return s, nil
}

// Close closes the connections. No call may be in progress.
func (s *Session) Close() { s.node.leave() }

// Call repeats a command until it succeeds, fails for a lasting reason or ctx ends. The
// command may run more than once.
func (s *Session) Call(ctx context.Context, args ...string) (resp.Reply, error) {
	return s.Retry(ctx, 0, func(c *Conn) (resp.Reply, error) { return c.Call(args...) })
}

// Retry is Call for a function that makes one attempt. The server may hold back its reply
// for block; a negative value means indefinitely.
func (s *Session) Retry(ctx context.Context, block time.Duration, attempt func(*Conn) (resp.Reply, error)) (resp.Reply, error) {
	timeout := s.cfg.Timeout + block
	if block < 0 || s.cfg.Timeout == 0 {
		timeout = 0
	}
	for range sessionBackoff.Attempts(ctx) {
		reply, err := s.try(ctx, timeout, attempt)
		switch {
		case err == nil:
			if s.failing.Swap(false) {
				s.cfg.Log.Print("the cluster is answering again")
			}
			return reply, nil
		case ctx.Err() != nil:
			return reply, interrupted(ctx)
		case !temporary(err):
			return reply, err
		case !errors.Is(err, context.Canceled) && !s.failing.Swap(true):
			s.cfg.Log.Printf("%s; retrying", strings.ReplaceAll(err.Error(), "\n", "; "))
		}
	}
	return resp.Reply{}, interrupted(ctx)
}

// temporary reports whether a later attempt or another node may succeed.
func temporary(err error) bool {
	reply, ok := errors.AsType[*ReplyError](err)
	return !ok || (retry.Failover | retry.Unblocked | retry.Busy).Matches(reply.Reply)
}

func (s *Session) try(ctx context.Context, timeout time.Duration, attempt func(*Conn) (resp.Reply, error)) (reply resp.Reply, err error) {
	n, err := s.connect(ctx)
	if err != nil {
		return reply, err
	}
	defer context.AfterFunc(ctx, n.leave)()
	c, err := n.take(s.cfg.DB)
	if err == nil {
		c.setTimeout(timeout)
		reply, err = attempt(c)
		n.put(c)
	}
	if err != nil && temporary(err) {
		n.leave()
	}
	return reply, err
}

// connect returns the current node, or connects to the next one if that has been left.
func (s *Session) connect(ctx context.Context) (*node, error) {
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return nil, interrupted(ctx)
	}
	if s.node.ctx.Err() != nil {
		c, err := dialFirst(ctx, s.known)
		if err != nil {
			return nil, err
		}
		s.adopt(c)
	}
	return s.node, nil
}

// adopt makes c's node the current one, and the last to try after it fails.
func (s *Session) adopt(c *Conn) {
	c.setTimeout(s.cfg.Timeout)
	candidates := s.known
	if others := c.otherNodes(); len(others) > 0 {
		candidates = slices.Concat(s.given, others)
	}
	// Rotating keeps two failing nodes from hiding a third.
	candidates = slices.Concat(candidates, []endpoint{c.endpoint})
	slices.SortStableFunc(candidates, func(a, b endpoint) int { return strings.Compare(a.addr, b.addr) })
	candidates = slices.CompactFunc(candidates, func(a, b endpoint) bool { return a.addr == b.addr })
	next := 1 + slices.IndexFunc(candidates, func(e endpoint) bool { return e.addr == c.Addr })
	s.known = slices.Concat(candidates[next:], candidates[:next])
	for i := range s.known {
		s.known[i].timeout = s.cfg.Timeout
	}

	s.node = &node{endpoint: c.endpoint, idle: []*Conn{c}}
	s.node.ctx, s.node.leave = context.WithCancel(context.Background())
	c.stopWatching()
	c.closeWith(s.node.ctx)
}

// take returns a connection to database db for exclusive use.
func (n *node) take(db int) (c *Conn, err error) {
	n.mu.Lock()
	if last := len(n.idle) - 1; last >= 0 {
		c, n.idle = n.idle[last], n.idle[:last]
	}
	n.mu.Unlock()
	if c == nil {
		if c, err = n.endpoint.dial(n.ctx); err != nil {
			return nil, err
		}
	}
	if db != 0 && c.db == "" {
		if _, err := c.Call("SELECT", strconv.Itoa(db)); err != nil {
			c.Close()
			return nil, err
		}
	}
	return c, nil
}

func (n *node) put(c *Conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.idle = append(n.idle, c)
}

// setTimeout also applies to the connections that redirects open.
func (c *Conn) setTimeout(d time.Duration) {
	c.Timeout, c.endpoint.timeout = d, d
	for _, other := range c.others {
		other.setTimeout(d)
	}
}
