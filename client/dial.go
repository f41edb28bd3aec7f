package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client/internal/failover"
)

const (
	defaultReadTimeout = 15 * time.Second // above the server's default request-timeout
	defaultPoolSize    = 256
)

// DialConfig configures a Client. The zero value is valid.
type DialConfig struct {
	// Username and Password are those of an ACL user. An empty Username means the default user.
	Username, Password string
	// DB is the number of the database to use.
	DB int
	// TLS, if set, encrypts all connections. Without a ServerName, a node's certificate must
	// be valid for the host in its address.
	TLS *tls.Config
	// Dialer opens the connections, beneath TLS. nil means TCP.
	Dialer func(ctx context.Context, network, addr string) (net.Conn, error)
	// ReadTimeout is how long to wait for a reply before a command is sent again. 0 means 15 s,
	// and -1 no limit. A failed node is noticed sooner. A blocking command that is sent with Do
	// must wait for less than this.
	ReadTimeout time.Duration
	// PoolSize limits the connections for commands and pipelines, which are opened on demand. 0 means 256.
	// A quarter as many lock waiters, and at least 8, keep their position in the server's queue.
	PoolSize int
	// OnOutage, if set, is called with the reason when the node in use fails or is full, and
	// with nil when a node serves again. It must not block or call Close.
	OnOutage func(error)
	// NoRouting sends the requests of locks, pools and queues to the node in use, like all others. That
	// costs each a round trip between nodes, but relieves a leader that is short of CPU time.
	NoRouting bool
}

// Client is a go-redis client for a whole cluster. It uses one node at a time, and moves to
// another within about a second when that one dies, freezes or is cut off from the majority.
// While its node is at maxclients, further connections go to the others. Behind a load balancer
// it probes each node that it waits for, and closes only the connections to one that fails.
//
// Your own commands always go to that node. Locks, pools and queues send their writes straight to the
// leader if it answers within 200 ms, so a hook may not see those.
//
// Commands, pipelines and transactions that fail with their node are sent again, for up to 30 s
// or until their context ends. Writes are sent with ONCE, so they are applied once. A write
// that is given up, and may have run, fails with ErrUnknownOutcome. So does one whose reply is
// lost if ONCE cannot cover it:
//   - it is sent through Watch or Conn, which depend on their connection, or with DoRawWriteTo;
//   - it spans several Raft groups, as FLUSHALL or a DEL of several keys can, on a cluster
//     port or with --redirect yes.
//
// A read in a repeated pipeline may see that pipeline's later writes. Commands on a connection
// or a node, such as SELECT, CLIENT and CONFIG, are not repeated, nor is a pipeline that
// contains one. Subscriptions resume on the new node, and miss the messages in between.
//
// The auto-pipeliners keep these guarantees. For that they ignore the option FullDuplex.
//
// A blocking XREAD from "$" or "+" first looks up the last ID, so that a repeat skips nothing. In
// a pipeline, or without permission for XREVRANGE, it is not repeated.
//
// Renewals, releases and waits for locks have connections of their own, which other commands cannot occupy.
type Client struct {
	*redis.Client
	sender *failover.Sender
}

// Dial connects to the cluster that the nodes at addrs (host:port) belong to. It fails if none
// of them answers, or with ErrServerTooOld. ctx applies only to this call.
//
// The other nodes are discovered if the user may run SENTINEL MASTERS and SENTINELS, or CLUSTER NODES. Otherwise only
// addrs are used.
func Dial(ctx context.Context, addrs []string, cfg DialConfig) (*Client, error) {
	return cfg.connect(ctx, addrs, false)
}

func (cfg DialConfig) connect(ctx context.Context, addrs []string, local bool) (*Client, error) {
	if err := cfg.check(addrs); err != nil {
		return nil, fmt.Errorf("client: %w", err)
	}
	if cfg.OnOutage == nil {
		cfg.OnOutage = func(error) {}
	}
	if cfg.Dialer == nil {
		cfg.Dialer = new(net.Dialer).DialContext
	}
	monitor, err := failover.Start(ctx, failover.Config{
		Addrs: slices.Clone(addrs), Local: local, NoRouting: cfg.NoRouting,
		Username: cfg.Username, Password: cfg.Password, Dial: cfg.dial, OnOutage: cfg.OnOutage,
	})
	if err != nil {
		return nil, fmt.Errorf("client: cannot connect: %w", err)
	}
	db, sender := failover.NewClient(monitor, redis.Options{
		Username: cfg.Username, Password: cfg.Password, DB: cfg.DB,
		ReadTimeout: cmp.Or(cfg.ReadTimeout, defaultReadTimeout), PoolSize: cmp.Or(cfg.PoolSize, defaultPoolSize),
	})
	return &Client{db, sender}, nil
}

// WithTimeout returns a client with other read and write timeouts, the same connections and the
// same guarantees. Always derive it from c: before 9.24, go-redis's own WithTimeout drops the hook that provides them.
func (c *Client) WithTimeout(timeout time.Duration) *redis.Client {
	db := c.Client.WithTimeout(timeout)
	if !clonesKeepHooks() {
		db.AddHook(c.sender)
	}
	return db
}

// clonesKeepHooks is false for the oldest go-redis that go.mod allows.
func clonesKeepHooks() bool { return !strings.HasPrefix(redis.Version(), "9.23.") }

// Close takes up to a second to acknowledge the last replies, and closes all connections.
// Locks and leases are not released: they expire.
func (c *Client) Close() error {
	defer c.sender.Close()
	return c.Client.Close()
}

func (cfg DialConfig) check(addrs []string) error {
	for _, addr := range addrs {
		if _, port, err := net.SplitHostPort(addr); err != nil || port == "" {
			return fmt.Errorf("the address %q does not have the form host:port", addr)
		}
	}
	switch {
	case len(addrs) == 0:
		return errors.New("no node address was given")
	case cfg.DB < 0 || cfg.PoolSize < 0:
		return errors.New("DB and PoolSize must not be negative")
	case cfg.ReadTimeout < -1, cfg.ReadTimeout > 0 && cfg.ReadTimeout < time.Millisecond:
		return fmt.Errorf("the ReadTimeout %v is negative or less than a millisecond", cfg.ReadTimeout)
	case cfg.Username != "" && cfg.Password == "": // go-redis would silently act as the default user
		return fmt.Errorf("the user %q needs a Password; any will do if it has nopass", cfg.Username)
	}
	return nil
}

func (cfg DialConfig) dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := cfg.Dialer(ctx, "tcp", addr)
	if err != nil || cfg.TLS == nil {
		return conn, err
	}
	config := cfg.TLS.Clone()
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(addr)
	}
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, fmt.Errorf("TLS handshake: %w", err)
	}
	return secure, nil
}
