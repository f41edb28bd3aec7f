package client

import (
	"context"
	"crypto/rand"
	"errors"
	"log"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/wait"
)

// ElectionConfig configures a candidate. The zero value is valid.
type ElectionConfig struct {
	// ID identifies the candidate in Leader, for example as host:port. It need not be unique.
	// Empty means HOST:PID:RANDOM.
	ID string
	// TTL is how long a leader keeps its term without a renewal. 0 means 10 s.
	TTL time.Duration
	// ErrorLog is told why a term was lost, and when a campaign continues after OOM, DISKFULL or
	// BUSY. nil means the standard logger.
	ErrorLog *log.Logger
}

// Election is a candidate in a leader election. At most one of the candidates that use the
// same name leads at a time. It is built on a Lock whose owner others can read.
type Election struct {
	db   Doer
	name string
	cfg  ElectionConfig

	mu   sync.Mutex // guards term
	term *Lock      // the latest that this candidate has won; nil: none yet
}

// NewElection returns a candidate. It does not contact the server.
func NewElection(db Doer, name string, cfg ElectionConfig) *Election {
	if cfg.ID == "" {
		cfg.ID = processName()
	}
	if cfg.TTL == 0 {
		cfg.TTL = defaultTTL
	}
	return &Election{db: db, name: name, cfg: cfg}
}

// Campaign waits until this candidate is elected or ctx ends. Candidates are elected in order
// of arrival. The term is returned as a Lock: its Context ends when another candidate may
// lead, its Token exceeds those of all earlier leaders, and its Fence rejects the writes of a
// former leader.
func (e *Election) Campaign(ctx context.Context) (*Lock, error) {
	if err := e.cfg.check(); err != nil {
		return nil, err
	}
	// Each term has an owner of its own: a process that was started again must not
	// share the token of one that is still about.
	term := newLock(e.db, e.name, LockConfig{TTL: e.cfg.TTL, Owner: e.cfg.ID + "/" + rand.Text(), ErrorLog: e.cfg.ErrorLog})
	term.unique = true
	term.lease.onLoss = logLoss(e.cfg.ErrorLog, "the leadership of", e.name)
	if err := term.acquire(ctx, true); err != nil {
		return nil, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.term = term
	return term, nil
}

func (cfg ElectionConfig) check() error { return checkDuration("ElectionConfig.TTL", cfg.TTL) }

// Run campaigns, calls lead once elected, and campaigns again if the term is lost, or if lead
// returns ErrFenced, ErrUnknownOutcome or the error of a Fence that found no server. It returns
// when ctx ends, the server rejects the campaign, or lead returns for another reason. It retries
// while no server can be reached. The context passed to lead ends with the term, and lead must
// then return. Other candidates may lead between two terms.
//
// Once ctx has ended, Run waits up to 2 s for the release of the term, which otherwise expires.
func (e *Election) Run(ctx context.Context, lead func(ctx context.Context, term *Lock) error) error {
	for {
		term, err := e.Campaign(ctx)
		switch {
		case err == nil:
		case ctx.Err() != nil || isFinal(err) || e.cfg.check() != nil:
			return err
		default: // a TTL without servers is over, and another may bring them back
			continue
		}
		err = lead(term.Context(ctx), term)
		lost := term.Err() != nil
		unlocked := finish(ctx, stopGrace, term.Unlock)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case lost || errors.Is(err, ErrFenced) || errors.Is(err, ErrUnknownOutcome) || errors.As(err, new(outageError)):
		case err != nil:
			return err
		default:
			return unlocked
		}
	}
}

// Resign ends this candidate's term, so that the next waiting candidate is elected at once. It
// returns ErrNotHeld if the term was lost or the candidate was never elected.
func (e *Election) Resign() error {
	e.mu.Lock()
	term := e.term
	e.mu.Unlock()
	if term == nil {
		return ErrNotHeld
	}
	return term.Unlock()
}

// Leader identifies the leader of an election.
type Leader struct {
	ID    string // its ElectionConfig.ID
	Token int64  // the fencing token of its term
}

// Leader returns the current leader, or ErrNoLeader if there is none.
func (e *Election) Leader(ctx context.Context) (Leader, error) {
	reply, err := doIdempotent(ctx, e.db, "LOCKINFO", e.name).Result()
	if errors.Is(err, redis.Nil) {
		return Leader{}, ErrNoLeader
	}
	if err != nil {
		return Leader{}, err
	}
	info := fields(reply)
	owner, _ := info["owner"].(string)
	token, _ := info["token"].(int64)
	if end := strings.LastIndex(owner, "/"); end >= 0 { // behind it stands what makes the term's owner unique
		owner = owner[:end]
	}
	if owner == "" {
		return Leader{}, ErrNoLeader
	}
	return Leader{owner, token}, nil
}

// Watch sends the current leader and then each new one. It sends nothing while there is no
// leader or no server can be reached. It polls every third of the TTL, so it may miss a
// shorter term. The channel is closed when ctx ends.
func (e *Election) Watch(ctx context.Context) <-chan Leader {
	told := make(chan Leader)
	go func() {
		defer close(told)
		var last Leader
		for {
			if now, err := e.Leader(ctx); err == nil && now != last {
				select {
				case told <- now:
					last = now
				case <-ctx.Done():
					return
				}
			}
			if !wait.Sleep(ctx, e.cfg.TTL/3) {
				return
			}
		}
	}()
	return told
}

// fields reads a map, which is an array of keys and values in RESP2.
func fields(reply any) map[string]any {
	m := map[string]any{}
	switch reply := reply.(type) {
	case map[any]any:
		for k, v := range reply {
			if k, ok := k.(string); ok {
				m[k] = v
			}
		}
	case []any:
		for i := 0; i+1 < len(reply); i += 2 {
			if k, ok := reply[i].(string); ok {
				m[k] = reply[i+1]
			}
		}
	}
	return m
}
