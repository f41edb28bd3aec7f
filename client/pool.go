package client

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/wait"
)

// Pool is a set of live members, usually server addresses. Clients pick members from one
// rotation that they all share. It is stored as an ordinary set, or as a sorted set whose
// scores are weights.
type Pool struct {
	db   Doer
	name string
}

// NewPool returns a Pool. It does not contact the server.
func NewPool(db Doer, name string) *Pool { return &Pool{db, name} }

// MemberConfig configures a Member. The zero value is valid.
type MemberConfig struct {
	// Weight is the member's relative share of picks. 0 means an unweighted pool, in which no
	// member may have a weight.
	Weight float64
	// TTL is how long the member stays in the pool without a heartbeat. 0 means 10 s.
	TTL time.Duration
	// Lease, if set, keeps the member in the pool instead of a heartbeat; TTL must be
	// 0. The member is not registered again after the lease ends or it is removed.
	Lease *Lease
}

// Member is a registration in a Pool that is kept alive.
type Member struct {
	pool *Pool
	name string
	cfg  MemberConfig
	stop context.CancelFunc
	idle chan struct{} // closed when no heartbeat is on its way any more

	mu  sync.Mutex
	err error // of the last heartbeat
}

// heartbeat gives a member more time, and registers it where it is not in the
// pool; in one step, or it might stay for good. A weight that was changed by hand
// stays. KEYS: the pool; ARGV: member, ms, weight or "".
const heartbeat = `
if redis.call('PEXPIREMEMBER', KEYS[1], ARGV[1], ARGV[2]) == 1 then return 0 end
if ARGV[3] == '' then
	redis.call('SADD', KEYS[1], ARGV[1])
else
	redis.call('ZADD', KEYS[1], ARGV[3], ARGV[1])
end
redis.call('PEXPIREMEMBER', KEYS[1], ARGV[1], ARGV[2])
return 1`

// Register adds a member to the pool and sends a heartbeat every third of its TTL until Leave.
// A member that has expired is added again by the next heartbeat. ctx applies only to this
// call.
func (p *Pool) Register(ctx context.Context, member string, cfg MemberConfig) (*Member, error) {
	if cfg.Lease != nil {
		return p.registerLeased(ctx, member, cfg)
	}
	if cfg.TTL == 0 {
		cfg.TTL = defaultTTL
	}
	m := &Member{pool: p, name: member, cfg: cfg, idle: make(chan struct{})}
	if err := m.beat(ctx); err != nil {
		return nil, err
	}
	beating, stop := context.WithCancel(context.Background())
	m.stop = stop
	go m.run(beating)
	return m, nil
}

func (p *Pool) registerLeased(ctx context.Context, member string, cfg MemberConfig) (*Member, error) {
	if cfg.TTL != 0 {
		return nil, errTTLWithLease
	}
	args := []any{"SADD", p.name, member}
	if cfg.Weight != 0 {
		args = []any{"ZADD", p.name, cfg.Weight, member}
	}
	if err := cfg.Lease.attach(ctx, p.db, doIdempotent, args).Err(); err != nil {
		return nil, err
	}
	return &Member{pool: p, name: member, cfg: cfg}, nil
}

// beat is one heartbeat.
func (m *Member) beat(ctx context.Context) error {
	weight := any("")
	if m.cfg.Weight != 0 {
		weight = m.cfg.Weight
	}
	return m.pool.db.Do(ctx, "EVAL", heartbeat, 1, m.pool.name, m.name, millis(m.cfg.TTL), weight).Err()
}

// run ends with Leave. After a failure it is quicker to try again.
func (m *Member) run(ctx context.Context) {
	defer close(m.idle)
	every := m.cfg.TTL / 3
	for pause := every; wait.Sleep(ctx, pause); {
		err := m.beat(ctx)
		if pause = every; err != nil {
			pause = every / 4
		}
		m.mu.Lock()
		m.err = err
		m.mu.Unlock()
	}
}

// Err returns the error of the last heartbeat, or nil. If heartbeats fail for a whole TTL, the
// member is out of the pool until one succeeds. Under a Lease, Err returns the lease's Err.
func (m *Member) Err() error {
	if m.cfg.Lease != nil {
		return m.cfg.Lease.Err()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.err
}

// Leave removes the member from the pool. If it fails, the member expires after its TTL or
// with its Lease. Call it only once.
func (m *Member) Leave(ctx context.Context) error {
	if m.cfg.Lease == nil {
		m.stop()
		select {
		case <-m.idle:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	} else if m.cfg.Lease.Err() != nil {
		return nil // it goes with the lease, and the name may be a successor's by now
	}
	word := "SREM"
	if m.cfg.Weight != 0 {
		word = "ZREM"
	}
	return m.pool.db.Do(ctx, word, m.pool.name, m.name).Err()
}

// Pick returns the next member by weighted round robin, or ErrNoMember if there is none. It
// skips the members in except, such as those that the caller could not reach. It advances the
// rotation at most once: if the reply is lost, the error is ErrUnknownOutcome.
func (p *Pool) Pick(ctx context.Context, except ...string) (string, error) {
	return picked(doOnce(ctx, p.db, p.args(nil, except)...))
}

// PickFor returns the same member for a subject while that member is in the pool. When a
// member leaves, only its subjects move.
func (p *Pool) PickFor(ctx context.Context, subject string, except ...string) (string, error) {
	return picked(doIdempotent(ctx, p.db, p.args([]any{"HASH", subject}, except)...))
}

func picked(cmd *redis.Cmd) (string, error) {
	member, err := cmd.Text()
	if errors.Is(err, redis.Nil) {
		return "", ErrNoMember
	}
	return member, err
}

// args are those of a PICK.
func (p *Pool) args(how []any, except []string) []any {
	args := append([]any{"PICK", p.name}, how...)
	if len(except) > 0 {
		args = append(args, "EXCLUDE", len(except))
		for _, member := range except {
			args = append(args, member)
		}
	}
	return args
}

// markDown takes a member out of rotation for d. It leaves an existing mark alone,
// which may be an operator's that must not expire.
func (p *Pool) markDown(ctx context.Context, member string, d time.Duration) error {
	info, err := doIdempotent(ctx, p.db, "PICKINFO", p.name).Result()
	if err != nil || fields(fields(info)[member])["state"] == "down" {
		return err
	}
	return doIdempotent(ctx, p.db, "PICKMARK", p.name, member, "DOWN", "PX", millis(d)).Err()
}

// Load is a pick made by PickLeast. It counts towards its member's load until Done.
type Load struct {
	Member string
	ticket int64
	pool   *Pool
}

// PickLeast returns the member with the fewest open picks for its weight. The pick stays open
// until Load.Done, or expires after most (0 means 30 s) in case the caller dies. A pick whose
// reply is lost (ErrUnknownOutcome) expires in the same way.
func (p *Pool) PickLeast(ctx context.Context, most time.Duration, except ...string) (*Load, error) {
	how := []any{"LEAST"}
	if most != 0 {
		how = append(how, "PX", millis(most))
	}
	reply, err := doOnce(ctx, p.db, p.args(how, except)...).Slice()
	if errors.Is(err, redis.Nil) {
		return nil, ErrNoMember
	}
	if err != nil {
		return nil, err
	}
	load := &Load{pool: p}
	if err := scan(reply, &load.Member, &load.ticket); err != nil {
		return nil, err
	}
	return load, nil
}

// Done closes the pick. It is not an error if the pick has expired or is already closed.
func (l *Load) Done(ctx context.Context) error {
	return doIdempotent(ctx, l.pool.db, "PICKDONE", l.pool.name, l.ticket).Err()
}
