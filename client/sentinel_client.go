package client

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"runtime"
	"sync"
	"time"
	"weak"

	"github.com/redis/go-redis/v9"
)

// A go-redis Sentinel client asks one node for the master before each new connection, and keeps
// asking that node while it is frozen. Nothing makes it ask another, so renewals and watches
// that it does not answer go through a Client with the same settings.

const (
	sentinelClientAddr = "FailoverClient" // what go-redis puts in its Options
	nodeListAge        = time.Minute
	// standbyIdle is how long an unused standby stays connected. It exceeds longestWait.
	standbyIdle = 15 * time.Second
)

// standbys maps a weak pointer to each Sentinel client in use to its *standby. The callers'
// clients have no place for it.
var standbys sync.Map

// standby stands in for one Sentinel client.
type standby struct {
	mu     sync.Mutex // guards addrs and listed
	addrs  []string
	listed time.Time

	dialing sync.Mutex // guards db and idle
	db      *Client    // nil while it is not needed
	idle    *time.Timer
}

// standbyOf returns nil unless db is a Sentinel client. It updates the list of nodes in the
// background, because that cannot be asked for once it is needed.
func standbyOf(db Doer) *standby {
	sentinel, ok := db.(*redis.Client)
	if !ok || sentinel.Options().Addr != sentinelClientAddr {
		return nil
	}
	key := weak.Make(sentinel)
	value, known := standbys.LoadOrStore(key, new(standby))
	if !known {
		runtime.AddCleanup(sentinel, func(key weak.Pointer[redis.Client]) { standbys.Delete(key) }, key)
	}
	s := value.(*standby)
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.listed) > nodeListAge {
		s.listed = time.Now()
		go s.listNodes(sentinel)
	}
	return s
}

func (s *standby) listNodes(db *redis.Client) {
	ctx, cancel := context.WithTimeout(context.Background(), nodeListAge)
	defer cancel()
	var addrs []string
	//lint:ignore SA1019 unlike SHARDS, SLOTS gives the one port that suits this connection
	for _, slots := range db.ClusterSlots(ctx).Val() {
		for _, node := range slots.Nodes {
			addrs = append(addrs, node.Addr)
		}
	}
	if len(addrs) > 1 && dialsDirectly(ctx, db.Options()) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.addrs = addrs
	}
}

// dialsDirectly reports whether Dial would connect in the same way as a client does. A Dialer
// of the caller's may encrypt or tunnel, and must not be bypassed.
func dialsDirectly(ctx context.Context, opt *redis.Options) bool {
	conn, err := opt.Dialer(ctx, opt.Network, opt.Addr)
	if err != nil {
		return false
	}
	defer conn.Close()
	if secure, ok := conn.(*tls.Conn); ok && opt.TLSConfig != nil {
		conn = secure.NetConn()
	}
	_, direct := conn.(*net.TCPConn)
	return direct
}

func (s *standby) nodes() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.addrs
}

// connect returns the Client, which is closed once it has not been asked for in a while.
func (s *standby) connect(ctx context.Context, opt *redis.Options) (*Client, error) {
	s.dialing.Lock()
	defer s.dialing.Unlock()
	if s.db != nil && s.idle.Stop() {
		s.idle.Reset(standbyIdle)
		return s.db, nil
	}
	db, err := Dial(ctx, s.nodes(), DialConfig{Username: opt.Username, Password: opt.Password, DB: opt.DB, TLS: opt.TLSConfig})
	if err != nil {
		return nil, err
	}
	s.db, s.idle = db, time.AfterFunc(standbyIdle, func() { db.Close() })
	return db, nil
}

// withStandby runs an idempotent request that may block for a time. If a Sentinel client fails
// or is overdue with it, the request is sent through its standby as well.
func withStandby(ctx context.Context, db Doer, blocks time.Duration, request func(Doer) *redis.Cmd) *redis.Cmd {
	s := standbyOf(db)
	if s == nil {
		return request(db)
	}
	own, other := make(chan *redis.Cmd, 1), make(chan *redis.Cmd, 1)
	go func() { own <- request(db) }() // ends with the timeouts of db
	select {
	case cmd := <-own:
		if !isTemporary(cmd.Err()) {
			return cmd
		}
		own <- cmd
	case <-time.After(blocks + overdue):
	}
	go func(other chan<- *redis.Cmd) { // ends with the request
		defer close(other)
		if standby, err := s.connect(ctx, db.(*redis.Client).Options()); err == nil {
			if cmd := request(standby); !isTemporary(cmd.Err()) && !errors.Is(cmd.Err(), redis.ErrClosed) {
				other <- cmd
			}
		}
	}(other)
	for failed := (*redis.Cmd)(nil); ; {
		select {
		case failed = <-own:
			if !isTemporary(failed.Err()) || other == nil {
				return failed
			}
		case cmd := <-other:
			if cmd != nil {
				return cmd
			}
			if other = nil; failed != nil {
				return failed
			}
		}
	}
}
