package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"sync"
	"time"
)

const (
	maxHeartbeatInterval = 5 * time.Second
	// noLease is the ID that stands for no lease in PEXPIREMEMBER.
	noLease = "0"
)

// errRestoring is the result of a heartbeat that has left its work to an earlier one.
var errRestoring = errors.New("client: the member is being added")

// heartbeat is the result of one.
type heartbeat struct {
	sent time.Time
	loss string // why it has had to add the member again, or ""
	err  error
}

// run sends heartbeats until ctx ends, and sooner after a failure. None waits for the one before it.
// granted is when the member's lease was asked for.
func (m *Member) run(ctx context.Context, granted time.Time) {
	var beats sync.WaitGroup
	defer beats.Wait()
	results := make(chan heartbeat)
	tell := func(h heartbeat) {
		select {
		case results <- h:
		case <-ctx.Done():
		}
	}
	pace := newPacer(granted, min(m.cfg.TTL/3, maxHeartbeatInterval))
	defer pace.timer.Stop()
	var reported time.Time // when the newest reported heartbeat was sent
	for {
		select {
		case <-ctx.Done():
			return
		case <-pace.timer.C:
			pace.sent()
			beats.Go(func() {
				h := heartbeat{sent: time.Now()}
				h.loss, h.err = m.beat(ctx, tell)
				m.note(h)
				tell(h)
			})
		case h := <-results:
			outdated := h.sent.Before(reported) && h.loss == ""
			if outdated || errors.Is(h.err, errRestoring) || ctx.Err() != nil {
				continue
			}
			reported = h.sent
			m.report(h)
			if h.err != nil {
				pace.failed()
			}
		}
	}
}

func (m *Member) report(h heartbeat) {
	m.mu.Lock()
	onError, previous := m.onError, m.err
	m.err = h.err
	m.mu.Unlock()
	err := h.err
	if h.loss != "" {
		err = fmt.Errorf("%w: %q was missing from pool %q and has been added again: %s", ErrLost, m.name, m.pool.name, h.loss)
	}
	switch {
	case err == nil:
	case onError != nil:
		onError(err)
	case h.loss != "" || errors.Is(err, errUnhealthy):
		log.Printf("coordd: %v", err)
	case previous == nil:
		log.Printf("coordd: the heartbeat of %q in pool %q failed: %v", m.name, m.pool.name, err)
	}
}

// note keeps what causeOfLoss needs of a heartbeat.
func (m *Member) note(h heartbeat) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case errors.Is(h.err, errRestoring) || h.sent.Before(m.confirmed):
	case h.err != nil:
		m.failure = h.err
	default:
		m.confirmed, m.failure = h.sent, nil
	}
}

// causeOfLoss explains why the member is missing. Within a TTL of a confirmed heartbeat, it cannot have expired.
func (m *Member) causeOfLoss(leased bool) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch overdue := time.Since(m.confirmed) >= m.cfg.TTL; {
	case overdue && m.failure != nil:
		return fmt.Sprintf("no heartbeat was confirmed within its TTL of %v; the last failed with: %v", m.cfg.TTL, m.failure)
	case overdue:
		return fmt.Sprintf("no heartbeat was confirmed within its TTL of %v: no node answered, or this process was paused", m.cfg.TTL)
	case !leased:
		return "another client revoked its lease"
	}
	return "another client removed or replaced it"
}

// replyTimeout ends when the member could expire, or sooner if its TTL is long.
func (m *Member) replyTimeout() time.Duration { return min(m.cfg.TTL-m.cfg.TTL/3, defaultReadTimeout) }

// beat is one heartbeat. It leaves a member that is in the pool as it is, with its weight and lease.
// Slow commands can delay adding one again, so it may tell of the loss before it returns.
func (m *Member) beat(ctx context.Context, tell func(heartbeat)) (loss string, err error) {
	sent, lease, joined := time.Now(), m.leaseID(), m.joined.Load()
	var (
		renewal  sync.WaitGroup
		leased   bool
		leaseErr error
		extended bool
	)
	renewal.Go(func() { leased, leaseErr = m.renewLease(ctx, lease) })
	if joined {
		extended, err = m.extend(ctx, sender(doEarly).within(m.replyTimeout()))
	}
	renewal.Wait()
	if err := cmp.Or(leaseErr, err); err != nil {
		return "", err
	}
	if !joined || !m.restoring.TryLock() {
		return "", errRestoring
	}
	defer m.restoring.Unlock()
	cause := m.causeOfLoss(leased)
	if wasExtended := m.extended.Swap(extended); wasExtended && !extended {
		lost := fmt.Errorf("%w: the registration of %q in pool %q has ended: %s", ErrLost, m.name, m.pool.name, cause)
		defer time.AfterFunc(m.cfg.TTL/6, func() { tell(heartbeat{sent: sent, err: lost}) }).Stop()
	}
	if !leased && lease == m.leaseID() {
		if _, err := m.grant(ctx); err != nil {
			return "", err
		}
	}
	if !extended {
		if err := m.addIfAbsent(ctx, cause); err != nil {
			return "", err
		}
	}
	loss, m.loss = m.loss, ""
	return loss, nil
}

// renewLease renews the member's lease if it is its own.
func (m *Member) renewLease(ctx context.Context, id string) (held bool, err error) {
	if id == "" || m.cfg.Lease != nil {
		return true, nil
	}
	send := sender(doEarly).within(m.replyTimeout())
	return wasHeld(send(ctx, m.pool.db, "LEASE", "RENEW", id))
}

// extend resets the member's TTL unless it is absent or a successor's. A user who may not do that
// relies on the lease alone.
func (m *Member) extend(ctx context.Context, send sender) (extended bool, err error) {
	if m.noTTL.Load() {
		return false, nil
	}
	extended, err = m.extendOwn(ctx, send)
	if isDenied(err) && m.leaseID() != "" {
		m.noTTL.Store(true)
		return false, nil
	}
	return extended, err
}

// extendOwn also covers a member that an operator has detached, which COMMITTED does not rule out.
func (m *Member) extendOwn(ctx context.Context, send sender) (extended bool, err error) {
	lease := cmp.Or(m.leaseID(), noLease)
	cmd := send(ctx, m.pool.db, m.extension("LEASE", lease)...)
	extended, err = wasHeld(cmd)
	applied := extended && cmd.Val() != committed
	if applied || err != nil || lease == noLease {
		return extended, err
	}
	detached, err := wasHeld(send(ctx, m.pool.db, m.extension("LEASE", noLease)...))
	return extended || detached, err
}

// extendAny resets the TTL even of a successor.
func (m *Member) extendAny(ctx context.Context, send sender) (present bool, err error) {
	m.extendedAny.Store(true)
	return wasHeld(send(ctx, m.pool.db, m.extension()...))
}

func (m *Member) extension(options ...any) []any {
	return append([]any{"PEXPIREMEMBER", m.pool.name, m.name, millis(m.cfg.TTL)}, options...)
}

// addIfAbsent needs m.restoring. cause explains an absence.
func (m *Member) addIfAbsent(ctx context.Context, cause string) error {
	send := sender(doRenewal).within(m.replyTimeout())
	present, err := m.present(ctx, send)
	if isDenied(err) {
		if m.noTTL.Load() {
			return nil // this user has no way to find out
		}
		present, err = m.extendAny(ctx, send)
	}
	if present || err != nil {
		return err
	}
	m.loss = cmp.Or(m.loss, cause)
	return m.add(ctx)
}

// present reports whether the member is in the pool.
func (m *Member) present(ctx context.Context, send sender) (bool, error) {
	ttl, err := send(ctx, m.pool.db, "PTTL", m.pool.name, m.name).Int64()
	return ttl != -2, err
}
