package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
)

// maxLeasesSearched limits the search for a member's successor.
const maxLeasesSearched = 1000

var errTooManyLeases = errors.New("client: too many leases to search")

// Leave removes the member from the pool, unless another instance has registered under the same
// name since. If Leave fails, the member expires after its TTL. Call it only once. It leaves no
// record, so use Fail if the service has failed.
func (m *Member) Leave(ctx context.Context) error {
	m.stop()
	select {
	case <-m.idle:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if m.cfg.Lease != nil && m.cfg.Lease.Err() != nil {
		return nil // it goes with the lease, and the name may be a successor's by now
	}
	m.rememberStanding(ctx)
	if m.leaseID() == "" {
		return m.remove(ctx)
	}
	if err := m.revoke(ctx); err != nil {
		return err
	}
	if present, err := m.present(ctx, doIdempotent); !isDenied(err) && (err != nil || !present) {
		return err
	}
	switch succeeded, err := m.hasSuccessor(ctx); {
	case succeeded && !m.extendedAny.Load():
		return nil
	case succeeded:
		// The TTL may be this instance's, and end before the successor's next heartbeat.
		if err := doIdempotent(ctx, m.pool.db, "PERSIST", m.pool.name, m.name).Err(); !isDenied(err) {
			return err
		}
		return nil
	case errors.Is(err, errTooManyLeases):
		return nil // it expires unless there is a successor
	case err != nil && !isDenied(err):
		return err
	}
	if err := m.remove(ctx); !isDenied(err) || !m.ownsLease() { // for such a user, revoking has to do
		return err
	}
	return nil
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
	if err := m.Leave(ctx); err != nil {
		return err
	}
	if err := doIdempotent(ctx, m.pool.db, "POOLFAIL", m.pool.name, m.name, reason).Err(); !isRefusal(err) {
		return err
	}
	return nil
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

func (m *Member) remove(ctx context.Context) error {
	first, second := "SREM", "ZREM"
	if m.weight() != "" {
		first, second = second, first
	}
	err := doIdempotent(ctx, m.pool.db, first, m.pool.name, m.name).Err()
	if isWrongType(err) {
		err = doIdempotent(ctx, m.pool.db, second, m.pool.name, m.name).Err()
	}
	return err
}

// hasSuccessor reports whether the member is attached to another lease. If it is attached to
// none, an operator has rewritten it.
func (m *Member) hasSuccessor(ctx context.Context) (bool, error) {
	if own, err := m.attachedTo(ctx, m.leaseID()); own || err != nil {
		return false, err
	}
	for cursor, searched := "0", 0; ; {
		var leases []any
		page, err := doIdempotent(ctx, m.pool.db, "LEASE", "LIST", cursor, "COUNT", maxLeasesSearched).Slice()
		if err == nil {
			err = scan(page, &cursor, &leases)
		}
		if err != nil {
			return false, err
		}
		if searched += len(leases); searched > maxLeasesSearched {
			return false, errTooManyLeases
		}
		for _, lease := range leases {
			if attached, err := m.attachedTo(ctx, fields(lease)["id"]); attached || err != nil {
				return attached, err
			}
		}
		if cursor == "0" {
			return false, nil
		}
	}
}

func (m *Member) attachedTo(ctx context.Context, lease any) (bool, error) {
	info, err := doIdempotent(ctx, m.pool.db, "LEASE", "INFO", lease).Result()
	if isNoLease(err) {
		return false, nil
	}
	var database int64
	if db, ok := m.pool.db.(interface{ Options() *redis.Options }); ok {
		database = int64(db.Options().DB)
	}
	want := []any{"member", database, m.pool.name, m.name}
	attached, _ := fields(info)["attached"].([]any)
	return slices.ContainsFunc(attached, func(attachment any) bool {
		got, _ := attachment.([]any)
		return slices.Equal(got, want)
	}), err
}

func isWrongType(err error) bool { return redis.HasErrorPrefix(err, "WRONGTYPE") }
