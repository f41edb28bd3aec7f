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
// asking that node while it is frozen. From go-redis 9.24, a Cluster client loads the slots from one node
// at a time, and waits for a frozen one until its ReadTimeout. Nothing makes either ask another, so renewals
// and watches that they do not answer go through a Client with the same settings.

const (
	sentinelClientAddr = "FailoverClient" // what go-redis puts in its Options
	nodeListAge        = time.Minute
	// standbyIdle is how long an unused standby stays connected. It exceeds longestWait.
	standbyIdle = 15 * time.Second
)

// standbys maps a weak pointer to each Sentinel or Cluster client in use to its *standby. The
// callers' clients have no place for it.
var standbys sync.Map

// standby stands in for one such client.
type standby struct {
	mu     sync.Mutex // guards addrs, cfg and listed
	addrs  []string
	cfg    DialConfig
	listed time.Time

	dialing sync.Mutex // guards db and idle
	db      *Client    // nil while it is not needed
	idle    *time.Timer
}

// standbyOf returns nil unless db is a Sentinel or Cluster client. It updates the list of nodes in the
// background, because that cannot be asked for once it is needed.
func standbyOf(db Doer) *standby {
	var s *standby
	switch db := db.(type) {
	case *redis.ClusterClient:
		s = standbyFor(db)
	case *redis.Client:
		if db.Options().Addr == sentinelClientAddr {
			s = standbyFor(db)
		}
	}
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.listed) > nodeListAge {
		s.listed = time.Now()
		go s.listNodes(db)
	}
	return s
}

func standbyFor[T any](db *T) *standby {
	key := weak.Make(db)
	value, known := standbys.LoadOrStore(key, new(standby))
	if !known {
		runtime.AddCleanup(db, func(key weak.Pointer[T]) { standbys.Delete(key) }, key)
	}
	return value.(*standby)
}

func (s *standby) listNodes(of Doer) {
	ctx, cancel := context.WithTimeout(context.Background(), nodeListAge)
	defer cancel()
	db, err := nodeFor(ctx, of, "")
	if err != nil {
		return
	}
	var addrs []string
	//lint:ignore SA1019 unlike SHARDS, SLOTS gives the one port that suits this connection
	for _, slots := range db.ClusterSlots(ctx).Val() {
		for _, node := range slots.Nodes {
			addrs = append(addrs, node.Addr)
		}
	}
	opt := db.Options()
	if user, password, known := credentials(ctx, opt); known && len(addrs) > 1 && dialsDirectly(ctx, opt) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.addrs = addrs
		s.cfg = DialConfig{Username: user, Password: password, DB: opt.DB, TLS: opt.TLSConfig}
	}
}

// credentials returns those with which a client would log in now. Streamed ones are not known.
func credentials(ctx context.Context, opt *redis.Options) (user, password string, known bool) {
	switch {
	case opt.StreamingCredentialsProvider != nil:
		return "", "", false
	case opt.CredentialsProviderContext != nil:
		user, password, err := opt.CredentialsProviderContext(ctx)
		return user, password, err == nil
	case opt.CredentialsProvider != nil:
		user, password = opt.CredentialsProvider()
		return user, password, true
	}
	return opt.Username, opt.Password, true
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

func (s *standby) nodes() ([]string, DialConfig) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.addrs, s.cfg
}

// connect returns the Client, which is closed once it has not been asked for in a while.
func (s *standby) connect(ctx context.Context) (*Client, error) {
	s.dialing.Lock()
	defer s.dialing.Unlock()
	if s.db != nil && s.idle.Stop() {
		s.idle.Reset(standbyIdle)
		return s.db, nil
	}
	addrs, cfg := s.nodes()
	db, err := Dial(ctx, addrs, cfg)
	if err != nil {
		return nil, err
	}
	s.db, s.idle = db, time.AfterFunc(standbyIdle, func() { db.Close() })
	return db, nil
}

// withStandby runs an idempotent request that may block for a time. If a client with a standby
// fails or is overdue with it, the request is sent through that as well.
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
		if standby, err := s.connect(ctx); err == nil {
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
