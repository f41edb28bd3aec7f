package remote

import (
	"cmp"
	"context"
	"errors"
	"log"
	"net"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"coordd/client"
	"coordd/internal/retry"
	"coordd/resp"
)

// ErrNull is the error of a command whose reply is null.
const ErrNull = redis.Nil

var sessionBackoff = retry.Backoff{Min: 25 * time.Millisecond, Max: 500 * time.Millisecond, Jitter: true}

// SessionConfig adapts a Session to its subcommand.
type SessionConfig struct {
	DB      int
	Timeout time.Duration // how long a reply may take before the command is repeated; 0 means no limit
	Name    string        // of its connections, if any
	Log     *log.Logger   // gets one line when an outage starts and one when it ends, and the refusals that are retried
}

// Session runs commands through node failures and elections. It is safe for concurrent use.
type Session struct {
	*client.Client
	first *Conn // closed; it describes the cluster in errors
	log   *log.Logger
}

// OpenSession fails if no node can be reached now. Later outages are waited out.
func (o *Options) OpenSession(ctx context.Context, cfg SessionConfig) (*Session, error) {
	given, err := o.endpoints()
	if err != nil {
		return nil, err
	}
	first, err := o.Dial(ctx) // its errors name the flag to change
	if err != nil {
		return nil, err
	}
	first.Close()
	login, addrs := first.endpoint, []string{first.Addr}
	for _, e := range given {
		addrs = append(addrs, e.addr)
	}
	if login.user != "" {
		login.password = cmp.Or(login.password, "nopass") // the user has logged in without one
	}
	logging.Disable() // OnOutage says the same once
	db, err := client.Dial(ctx, addrs, client.DialConfig{
		Username: login.user, Password: login.password, DB: cfg.DB, ReadTimeout: cmp.Or(cfg.Timeout, -1),
		Dialer: func(ctx context.Context, _, addr string) (net.Conn, error) {
			e := login
			if i := slices.IndexFunc(given, func(e endpoint) bool { return e.addr == addr }); i >= 0 {
				e = given[i] // each URL has its own scheme
			}
			e.addr = addr
			return e.connect(ctx)
		},
		OnOutage: func(err error) {
			if err != nil {
				cfg.Log.Printf("%s; retrying", Printable(err.Error()))
			} else {
				cfg.Log.Print("the cluster is answering again")
			}
		},
	})
	if err != nil {
		return nil, err
	}
	if cfg.Name != "" {
		db.Options().OnConnect = func(ctx context.Context, conn *redis.Conn) error {
			return conn.Hello(ctx, db.Options().Protocol, "", "", cfg.Name).Err() // no ACL rule denies HELLO
		}
	}
	return &Session{db, first, cfg.Log}, nil
}

// Retry calls attempt until it succeeds, fails for a lasting reason or ctx ends. It logs the first
// refusal that it waits out.
func (s *Session) Retry(ctx context.Context, attempt func() error) error {
	reported := false
	for range sessionBackoff.Attempts(ctx) {
		switch err := attempt(); {
		case IsPressure(err):
			if !reported {
				s.log.Printf("%v; retrying", s.Explain(err))
			}
			reported = true
		case err == nil || !Temporary(err):
			return s.Explain(err)
		}
	}
	return context.Cause(ctx)
}

// Explain turns an error reply into a *ReplyError.
func (s *Session) Explain(err error) error {
	if reply, ok := errors.AsType[redis.Error](err); ok {
		return s.first.Check(resp.Error(reply.Error()))
	}
	return err
}

// IsPressure reports whether err is a refusal that Retry waits out.
func IsPressure(err error) bool {
	reply, ok := errors.AsType[redis.Error](err)
	return ok && retry.Pressure.Matches(reply.Error())
}

// Temporary reports whether err is part of an outage, which the session logs.
func Temporary(err error) bool {
	if reply, ok := errors.AsType[redis.Error](err); ok {
		return (retry.Failover | retry.Unblocked).Matches(reply.Error())
	}
	return !errors.Is(err, redis.ErrClosed) && !errors.Is(err, client.ErrHeld)
}
