package client

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"
)

// Leave removes the member from the pool, unless another instance has registered under the same
// name since. No heartbeat that is still under way brings it back. If Leave fails, the member expires
// after its TTL. Call it only once. It leaves no record, so use Fail if the service has failed.
func (m *Member) Leave(ctx context.Context) error {
	if err := m.end(ctx); err != nil || !m.listed {
		return err
	}
	return m.sendIfAllowed(ctx, "POOLFORGET")
}

// Fail is Leave for a service that has failed. The pool then lists the member as failed, with the reason,
// unless another instance has registered under the same name. The record needs permission for
// POOLFAIL; without it Fail only leaves.
//
// It also works if ctx has ended, as that of a failed service often has. It gives up after 2 s, and
// the member then expires.
func (m *Member) Fail(ctx context.Context, reason string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopGrace)
	defer cancel()
	if err := m.end(ctx); err != nil {
		return err
	}
	m.listed = false // so that a Leave afterwards keeps the record
	return m.sendIfAllowed(ctx, "POOLFAIL", reason)
}

// sendIfAllowed runs a command on the member, and ignores its refusal.
func (m *Member) sendIfAllowed(ctx context.Context, command string, args ...any) error {
	if err := doIdempotent(ctx, m.pool.db, append([]any{command, m.pool.name, m.name}, args...)...).Err(); !isRefusal(err) {
		return err
	}
	return nil
}

// end stops the heartbeats and the checks, and then leaves.
func (m *Member) end(ctx context.Context) error {
	m.stop()
	err := finish(ctx, 0, func() error {
		m.background.Wait()
		return nil
	})
	if err != nil {
		return err
	}
	return m.leave(ctx)
}

// leave follows the end of the heartbeats.
func (m *Member) leave(ctx context.Context) error {
	m.joined.Store(false)
	if m.endHeartbeats == nil { // it has never been healthy
		return nil
	}
	if m.cfg.Lease != nil && m.cfg.Lease.Err() != nil {
		return nil // it goes with the lease, and the name may be a successor's by now
	}
	m.rememberStanding(ctx)
	err := m.removeOwn(ctx)
	if isRefusal(err) && m.ownsLease() { // revoking has to do
		err = nil
	} else if isRefusal(err) {
		err = m.removeAny(ctx)
	}
	return cmp.Or(err, m.revoke(ctx))
}

// removeOwn also covers a member that an operator has detached from its lease, but spares a successor.
func (m *Member) removeOwn(ctx context.Context) error {
	for _, lease := range []string{cmp.Or(m.leaseID(), noLease), noLease} {
		if removed, err := m.removeUnder(ctx, lease); removed || err != nil {
			return err
		}
	}
	if m.extendedAny.Load() { // a successor's TTL may be this instance's, and end before its next heartbeat
		return m.sendIfAllowed(ctx, "PERSIST")
	}
	return nil
}

// removeUnder removes the member if it is attached to that lease.
func (m *Member) removeUnder(ctx context.Context, lease string) (removed bool, err error) {
	return wasHeld(m.ordered()(ctx, m.pool.db, "PEXPIREMEMBER", m.pool.name, m.name, 0, "LEASE", lease))
}

// removeAny is for a user who cannot tell the member from a successor.
func (m *Member) removeAny(ctx context.Context) error {
	err := m.ordered()(ctx, m.pool.db, "SREM", m.pool.name, m.name).Err()
	if isWrongType(err) || isDenied(err) {
		err = m.ordered()(ctx, m.pool.db, "ZREM", m.pool.name, m.name).Err()
	}
	return err
}

// rememberStanding reads what Rejoin restores. If that fails, it restores nothing.
func (m *Member) rememberStanding(ctx context.Context) {
	info, _ := m.pool.info(ctx)
	if info[m.name] == nil {
		return
	}
	member := fields(info[m.name])
	if weight := fmt.Sprint(member["weight"]); weight != cmp.Or(m.weight(), "1") {
		m.standing.weight = weight
	}
	upIn, _ := member["up-in"].(int64)
	if m.standing.down = upIn != 0; upIn > 0 {
		m.standing.downUntil = time.Now().Add(time.Duration(upIn) * time.Millisecond)
	}
	if m.standing.down {
		marked := doIdempotent(ctx, m.pool.db, "PICKINFO", m.pool.name, "MARKED").Val()
		m.standing.reason, _ = fields(fields(marked)[m.name])["health-reason"].(string)
	}
}

// revoke ends the member's own lease, which removes the member if it is still attached.
func (m *Member) revoke(ctx context.Context) error {
	if !m.ownsLease() {
		return nil
	}
	_, err := (&releaseCmd{db: m.pool.db, args: []any{"LEASE", "REVOKE", m.leaseID()}}).send(ctx)
	return err
}

func isWrongType(err error) bool { return redis.HasErrorPrefix(err, "WRONGTYPE") }
