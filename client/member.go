package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"coordd/internal/wait"
)

const (
	maxHeartbeatInterval = 5 * time.Second
	maxLeaseName         = 256 // bytes; the server's limit
	// cleanupTimeout limits the revocation of a lease after a failed Register.
	cleanupTimeout = time.Second
)

// MemberConfig configures a Member. The zero value is valid.
type MemberConfig struct {
	// Weight is the member's relative share of picks. 0 means none: a new pool is then a plain
	// set, and in a weighted pool the member gets weight 1. A plain set takes only 0 and 1.
	Weight float64
	// Drained registers the member with weight 0, so that it gets no picks until its weight is
	// raised. Weight must be 0.
	Drained bool
	// TTL is how long the member stays in the pool without a heartbeat. 0 means 10 s.
	TTL time.Duration
	// Lease, if set, removes the member when the lease ends, and gives it the lease's TTL; TTL
	// must be 0.
	Lease *Lease
}

// Member is a registration in a Pool that is kept alive.
//
// The member is attached to a lease, the caller's or one of its own, which shows whose it is
// when two instances use one name. It also has a TTL, so it expires even if an operator's SADD
// or ZADD has detached it.
type Member struct {
	pool *Pool
	name string
	cfg  MemberConfig
	stop context.CancelFunc
	idle chan struct{} // closed when the heartbeats have ended

	// Register, the heartbeats and Leave use these in turn.
	lease    string   // "" if the server has no leases, or the user may not grant one
	noTTL    bool     // the user may not run PEXPIREMEMBER
	standing standing // to restore with the next add

	mu      sync.Mutex // guards err and onError
	err     error      // of the last heartbeat
	onError func(error)
}

// standing is what has been done to a member since it was registered.
type standing struct {
	weight    string // "" if unchanged
	down      bool
	downUntil time.Time // zero if the mark does not expire
}

// addScript adds a member with its TTL and mark in one step.
// KEYS: the pool. ARGV: member, ms, weight or "", ms of the mark or -1 or 0.
const addScript = `
if ARGV[3] == '' then
	redis.call('SADD', KEYS[1], ARGV[1])
else
	redis.call('ZADD', KEYS[1], ARGV[3], ARGV[1])
end
if ARGV[4] == '-1' then
	redis.call('PICKMARK', KEYS[1], ARGV[1], 'DOWN')
elseif ARGV[4] ~= '0' then
	redis.call('PICKMARK', KEYS[1], ARGV[1], 'DOWN', 'PX', ARGV[4])
end
return redis.call('PEXPIREMEMBER', KEYS[1], ARGV[1], ARGV[2])`

// Register adds a member to the pool, and until Leave sends a heartbeat every third of its TTL,
// or every 5 s if that is sooner. A member that has expired or was removed is added again by the
// next heartbeat. ctx applies only to this call.
func (p *Pool) Register(ctx context.Context, member string, cfg MemberConfig) (*Member, error) {
	switch {
	case cfg.Lease != nil && cfg.TTL != 0:
		return nil, errTTLWithLease
	case cfg.TTL < 0:
		return nil, fmt.Errorf("client: the member TTL %v is negative", cfg.TTL)
	case cfg.Drained && cfg.Weight != 0:
		return nil, errors.New("client: Weight and Drained cannot both be set")
	case cfg.Lease != nil:
		cfg.TTL = cfg.Lease.renewal.ttl
	}
	cfg.TTL = cmp.Or(cfg.TTL, defaultTTL)
	return (&Member{pool: p, name: member, cfg: cfg}).start(ctx)
}

// Rejoin registers the member again after Leave, for example when its health check recovers.
// The new registration has the weight and the mark that the member had when it left, so an
// operator's drain still holds.
func (m *Member) Rejoin(ctx context.Context) (*Member, error) {
	return (&Member{pool: m.pool, name: m.name, cfg: m.cfg, standing: m.standing}).start(ctx)
}

func (m *Member) start(ctx context.Context) (*Member, error) {
	if err := m.grant(ctx); err != nil {
		return nil, err
	}
	if err := m.add(ctx); err != nil {
		cleanup, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
		defer cancel()
		_ = m.revoke(cleanup) // or it expires
		return nil, err
	}
	beating := context.Background()
	if m.cfg.Lease != nil {
		beating = m.cfg.Lease.renewal.ctx
	}
	beating, m.stop = context.WithCancel(beating)
	m.idle = make(chan struct{})
	go m.run(beating)
	return m, nil
}

func (m *Member) ownsLease() bool { return m.lease != "" && m.cfg.Lease == nil }

// grant sets m.lease.
func (m *Member) grant(ctx context.Context) error {
	if m.cfg.Lease != nil {
		m.lease = m.cfg.Lease.id
		return nil
	}
	host, _ := os.Hostname()
	name := fmt.Sprintf("%s:%d register %s %s", host, os.Getpid(), m.pool.name, m.name)
	id, err := grantLease(ctx, m.pool.db, m.cfg.TTL, strings.ToValidUTF8(name[:min(len(name), maxLeaseName)], ""))
	if err == nil || isRefusal(err) && m.lease == "" {
		m.lease, err = id, nil
	}
	return err
}

// weight returns the configured weight, or "" for none.
func (m *Member) weight() string {
	if m.cfg.Weight == 0 && !m.cfg.Drained {
		return ""
	}
	return fmt.Sprint(m.cfg.Weight)
}

// add puts the member in the pool. No weight and weight 1 stand in for each other, so that all
// clients can join a pool whichever of them created it.
func (m *Member) add(ctx context.Context) error {
	weight := cmp.Or(m.standing.weight, m.weight())
	err := m.addWith(ctx, weight)
	if other, ok := map[string]string{"": "1", "1": ""}[weight]; ok && isWrongType(err) {
		err = m.addWith(ctx, other)
	}
	if err == nil {
		m.standing = standing{}
	}
	return err
}

func (m *Member) addWith(ctx context.Context, weight string) error {
	db, mark := m.pool.db, m.standing.markMillis()
	if m.lease == "" || mark != 0 {
		err := doIdempotent(ctx, db, "EVAL", addScript, 1, m.pool.name, m.name, millis(m.cfg.TTL), weight, mark).Err()
		if m.lease == "" || err != nil && !isDenied(err) {
			return err
		}
	}
	args := []any{"SADD", m.pool.name, m.name}
	if weight != "" {
		args = []any{"ZADD", m.pool.name, weight, m.name}
	}
	var err error
	if m.cfg.Lease != nil {
		err = m.cfg.Lease.attach(ctx, db, doIdempotent, args).Err()
	} else {
		err = doIdempotent(ctx, db, append([]any{"LEASE", "DO", m.lease}, args...)...).Err()
	}
	if err == nil {
		_, err = m.extend(ctx, doIdempotent)
	}
	return err
}

func (s standing) markMillis() int64 {
	if s.down && s.downUntil.IsZero() {
		return -1
	}
	return max(0, time.Until(s.downUntil).Milliseconds())
}

// extend resets the member's TTL, and reports whether it is in the pool. A user who may not do
// that relies on the lease alone.
func (m *Member) extend(ctx context.Context, send sender) (present bool, err error) {
	if !m.noTTL {
		present, err = send(ctx, m.pool.db, "PEXPIREMEMBER", m.pool.name, m.name, millis(m.cfg.TTL)).Bool()
		if m.noTTL = isDenied(err) && m.lease != ""; !m.noTTL {
			return present, err
		}
	}
	return m.present(ctx, send)
}

// present reports whether the member is in the pool, or true if the user may not ask.
func (m *Member) present(ctx context.Context, send sender) (bool, error) {
	ttl, err := send(ctx, m.pool.db, "PTTL", m.pool.name, m.name).Int64()
	if isDenied(err) {
		return true, nil
	}
	return ttl != -2, err
}

// run sends heartbeats until ctx ends, and sooner after a failure.
func (m *Member) run(ctx context.Context) {
	defer close(m.idle)
	every := min(m.cfg.TTL/3, maxHeartbeatInterval)
	for pause := every; wait.Sleep(ctx, pause); {
		added, err := m.beat(ctx, doWithin(m.cfg.TTL/4))
		if ctx.Err() != nil {
			return
		}
		m.report(added, err)
		if pause = every; err != nil {
			pause = every / 4
		}
	}
}

func (m *Member) report(added bool, err error) {
	m.mu.Lock()
	onError := m.onError
	m.err = err
	m.mu.Unlock()
	if added && err == nil {
		err = fmt.Errorf("%w: %q was missing from pool %q and has been added again", ErrLost, m.name, m.pool.name)
	}
	if onError != nil && err != nil {
		onError(err)
	}
}

// OnError sets a function that is called when a heartbeat fails, and with ErrLost when one has
// had to add the member again. It must not block.
func (m *Member) OnError(f func(error)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.onError = f
}

// beat is one heartbeat. It leaves a member that is in the pool as it is, with its weight and lease.
func (m *Member) beat(ctx context.Context, send sender) (added bool, err error) {
	if m.ownsLease() {
		if err = send(ctx, m.pool.db, "LEASE", "RENEW", m.lease).Err(); isNoLease(err) {
			err = m.grant(ctx)
		}
		if err != nil {
			return false, err
		}
	}
	if present, err := m.extend(ctx, send); present || err != nil {
		return false, err
	}
	return true, m.add(ctx)
}

// Err returns the error of the last heartbeat, or nil. If heartbeats fail for a whole TTL, the
// member is out of the pool until one succeeds. Once its Lease has ended, Err returns the lease's Err.
func (m *Member) Err() error {
	if m.cfg.Lease != nil && m.cfg.Lease.Err() != nil {
		return m.cfg.Lease.Err()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.err
}
