package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxLeaseName = 256 // bytes; the server's limit
	// cleanupTimeout limits the withdrawal of a member that could not be added.
	cleanupTimeout = time.Second
)

// MemberConfig configures a Member. The zero value is valid.
type MemberConfig struct {
	// Weight is the member's relative share of picks. 0 means none: a new pool is then a plain
	// set, and in a weighted pool the member gets weight 1. A plain set takes only 0 and 1,
	// so set it to 1 if weights may be needed later.
	Weight float64
	// Drained registers the member with weight 0, so that it gets no picks until its weight is
	// raised. Weight must be 0.
	Drained bool
	// TTL is how long the member stays in the pool without a heartbeat. 0 means 10 s.
	TTL time.Duration
	// Lease, if set, removes the member when the lease ends, and gives it the lease's TTL; TTL
	// must be 0.
	Lease *Lease
	// Check, if set, keeps the member out of the pool while its service is unhealthy.
	Check *HealthCheck
}

func (cfg MemberConfig) check() error {
	switch {
	case cfg.Lease != nil && cfg.TTL != 0:
		return errTTLWithLease
	case cfg.Drained && cfg.Weight != 0:
		return errors.New("client: Weight and Drained cannot both be set")
	}
	return cmp.Or(checkDuration("MemberConfig.TTL", cfg.TTL), cfg.Check.check())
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

	stop       context.CancelFunc // ends the heartbeats and the checks
	background sync.WaitGroup     // runs them
	// endHeartbeats returns when they have ended.
	endHeartbeats func()
	// session numbers the additions and removals, so that a late one cannot undo a later one.
	session lockSession
	listed  bool // as failed, by its check

	joined      atomic.Bool // it has been added, and has not left
	extended    atomic.Bool // by the last heartbeat
	noTTL       atomic.Bool // the user may not run PEXPIREMEMBER
	extendedAny atomic.Bool // a heartbeat may have changed a successor's TTL

	// restoring guards the next two among heartbeats. Register uses them before, and Leave after.
	restoring sync.Mutex
	standing  standing // to restore with the next add
	loss      string   // why it was missing, until that has been reported

	mu        sync.Mutex // guards what follows
	lease     string     // "" if the user may not grant one
	err       error      // of the last heartbeat
	onError   func(error)
	confirmed time.Time // when the newest heartbeat that succeeded was sent
	failure   error     // of the last heartbeat since then
}

// standing is what has been done to a member since it was registered.
type standing struct {
	weight    string // "" if unchanged
	down      bool
	downUntil time.Time // zero if the mark does not expire
	reason    string    // of the mark; "" if it has none
}

// addScript adds a member with its TTL and mark in one step.
// KEYS: the pool. ARGV: member, ms, weight or "", and the options of PICKMARK if it has a mark.
const addScript = `
if ARGV[3] == '' then
	redis.call('SADD', KEYS[1], ARGV[1])
else
	redis.call('ZADD', KEYS[1], ARGV[3], ARGV[1])
end
if ARGV[4] then
	redis.call('PICKMARK', KEYS[1], ARGV[1], unpack(ARGV, 4))
end
return redis.call('PEXPIREMEMBER', KEYS[1], ARGV[1], ARGV[2])`

// Register adds a member to the pool, and until Leave sends a heartbeat every third of its TTL,
// or every 5 s if that is sooner. A member that has expired or was removed is added again by the
// next heartbeat. ctx applies only to this call.
func (p *Pool) Register(ctx context.Context, member string, cfg MemberConfig) (*Member, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	if cfg.Lease != nil {
		cfg.TTL = cfg.Lease.renewal.ttl
	}
	cfg.TTL = cmp.Or(cfg.TTL, defaultTTL)
	return (&Member{pool: p, name: member, cfg: cfg}).start(ctx)
}

// Rejoin registers the member again after Leave. The new registration has the weight and the
// mark that the member had when it left, so a PICKMARK or weight of 0 still holds.
func (m *Member) Rejoin(ctx context.Context) (*Member, error) {
	return (&Member{pool: m.pool, name: m.name, cfg: m.cfg, standing: m.standing}).start(ctx)
}

func (m *Member) start(ctx context.Context) (*Member, error) {
	life := context.Background()
	if m.cfg.Lease != nil {
		life = m.cfg.Lease.renewal.ctx
	}
	life, m.stop = context.WithCancel(life)
	m.session.name = rand.Text()
	begin := m.join
	if m.cfg.Check != nil {
		begin = newHealthFollower(m).start
	}
	if err := begin(ctx, life); err != nil {
		m.stop()
		return nil, err
	}
	return m, nil
}

// join adds the member, and sends heartbeats until life ends.
func (m *Member) join(ctx, life context.Context) error {
	granted, err := m.grant(ctx)
	if err != nil {
		return err
	}
	m.note(heartbeat{sent: granted})
	add := m.add
	if m.endHeartbeats != nil { // its check has recovered
		add = m.addUnlessReplaced
	}
	beating, cancel := context.WithCancel(life)
	idle := make(chan struct{})
	m.endHeartbeats = func() {
		cancel()
		<-idle
	}
	m.background.Go(func() { // already now, because a slow command may delay the add beyond the lease's TTL
		defer close(idle)
		m.run(beating, granted)
	})
	if err := add(ctx); err != nil {
		cancel()
		cleanup, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
		defer cancel()
		if lease := m.leaseID(); lease != "" {
			_, _ = m.removeUnder(cleanup, lease) // the add may still arrive
		}
		_ = m.revoke(cleanup) // or it expires
		return err
	}
	m.joined.Store(true)
	m.report(heartbeat{})
	return nil
}

// addUnlessReplaced leaves the name to a successor. A heartbeat adds the member when that has left.
func (m *Member) addUnlessReplaced(ctx context.Context) error {
	if present, err := m.present(ctx, doIdempotent); present && err == nil {
		return nil
	}
	return m.add(ctx)
}

// leaseID returns "" if the member has no lease.
func (m *Member) leaseID() string {
	if m.cfg.Lease != nil {
		return m.cfg.Lease.id
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lease
}

func (m *Member) ownsLease() bool { return m.leaseID() != "" && m.cfg.Lease == nil }

// grant gives the member a lease of its own unless it has the caller's, and returns when it asked.
func (m *Member) grant(ctx context.Context) (sent time.Time, err error) {
	if m.cfg.Lease != nil {
		return time.Now(), nil
	}
	name := fmt.Sprintf("%s:%d register %s %s", hostName(), os.Getpid(), m.pool.name, m.name)
	id, sent, err := grantLease(ctx, m.pool.db, m.cfg.TTL, strings.ToValidUTF8(name[:min(len(name), maxLeaseName)], ""))
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case err == nil:
		m.lease = id
	case isRefusal(err) && m.lease == "":
		return sent, nil
	}
	return sent, err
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
	if takesWeight := weight != "" && weight != "1"; takesWeight && isWrongType(err) {
		return fmt.Errorf("%w: pool %q takes no weight, because it is not a sorted set. If it was created without weights, "+
			"\"coordd pool convert\" or POOLCONVERT converts it and keeps its members' expiry", err, m.pool.name)
	}
	return err
}

func (m *Member) addWith(ctx context.Context, weight string) error {
	db, mark := m.pool.db, m.standing.markOptions()
	lease := m.leaseID()
	if lease == "" || mark != nil {
		script := []any{"EVAL", addScript, 1, m.pool.name, m.name, millis(m.cfg.TTL), weight}
		err := m.ordered()(ctx, db, append(script, mark...)...).Err()
		if lease == "" || err != nil && !isDenied(err) {
			return err
		}
	}
	args := []any{"SADD", m.pool.name, m.name}
	if weight != "" {
		args = []any{"ZADD", m.pool.name, weight, m.name}
	}
	var err error
	if m.cfg.Lease != nil {
		err = m.cfg.Lease.attach(ctx, db, m.ordered(), args).Err()
	} else {
		err = m.ordered()(ctx, db, append([]any{"LEASE", "DO", lease}, args...)...).Err()
	}
	if err != nil {
		return err
	}
	extended, err := m.extend(ctx, doIdempotent)
	m.extended.Store(extended)
	return err
}

// ordered returns the sender for an addition or removal. Once that has run, no earlier one can.
func (m *Member) ordered() sender { return m.session.next(1, doIdempotent) }

// markOptions returns those of the PICKMARK that restores the mark, or nil if there is none.
func (s standing) markOptions() []any {
	options := []any{"DOWN"}
	switch left := time.Until(s.downUntil).Milliseconds(); {
	case left > 0:
		options = append(options, "PX", left)
	case !s.down || !s.downUntil.IsZero():
		return nil
	}
	if s.reason != "" {
		options = append(options, "REASON", s.reason)
	}
	return options
}

// OnError sets a function that is called when a heartbeat fails, and with ErrLost when one has
// had to add the member again. If that takes long, it also gets ErrLost beforehand, as it does when the Check
// removes the member. The text of such an error gives the cause. The function must not block.
// Without one, losses and the first of a series of failures go to the standard logger.
func (m *Member) OnError(f func(error)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.onError = f
}

// Err returns the error of the last heartbeat, why the Check keeps the member out, or nil. If heartbeats fail for a
// whole TTL, the member is out of the pool until one succeeds. Once its Lease has ended, Err returns the lease's Err.
func (m *Member) Err() error {
	if m.cfg.Lease != nil && m.cfg.Lease.Err() != nil {
		return m.cfg.Lease.Err()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.err
}
