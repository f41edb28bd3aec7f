package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"coordd/internal/healthcheck"
)

var errUnhealthy = errors.New("health check failed")

// HealthCheck decides whether a member is in its pool. While it fails, the member is listed as failed.
// The first result decides alone, so a service can register before it is ready.
type HealthCheck struct {
	// Func returns nil if the service is healthy.
	Func func(context.Context) error
	// Interval is the time between checks, and the time limit of each. 0 means 2 s.
	Interval time.Duration
	// Failures is how many failures in a row remove the member. 0 means 2.
	Failures int
	// Passes is how many passes in a row add it again. 0 means 1.
	Passes int
}

func (c *HealthCheck) check() error {
	switch {
	case c == nil:
		return nil
	case c.Func == nil:
		return errors.New("client: the HealthCheck has no Func")
	case c.Failures < 0 || c.Passes < 0:
		return errors.New("client: HealthCheck.Failures and Passes must not be negative")
	}
	return checkDuration("HealthCheck.Interval", c.Interval)
}

// healthFollower keeps a member in its pool while its check passes, and listed as failed otherwise.
type healthFollower struct {
	member  *Member
	checker *healthcheck.Checker
}

func newHealthFollower(m *Member) *healthFollower {
	rule := healthcheck.Rule{
		Interval: cmp.Or(m.cfg.Check.Interval, healthcheck.DefaultInterval),
		Failures: cmp.Or(m.cfg.Check.Failures, healthcheck.DefaultFailures),
		Passes:   cmp.Or(m.cfg.Check.Passes, healthcheck.DefaultPasses),
	}
	return &healthFollower{m, healthcheck.New(rule, m.cfg.Check.Func)}
}

// start acts on the first check, and on the others in the background until life ends.
func (f *healthFollower) start(ctx, life context.Context) error {
	if err := f.step(ctx, life); err != nil {
		return err
	}
	f.member.background.Go(func() {
		for life.Err() == nil {
			if err := f.step(life, life); err != nil && life.Err() == nil {
				f.member.report(heartbeat{err: err})
			}
		}
	})
	return nil
}

// step runs the next check. It also repeats what an earlier step has failed to do.
func (f *healthFollower) step(ctx, life context.Context) error {
	changed, err := f.checker.Next(ctx)
	if err != nil {
		return err
	}
	m, problem := f.member, f.checker.Problem()
	if problem == nil {
		if m.joined.Load() {
			return nil
		}
		return m.join(ctx, life)
	}
	problem = fmt.Errorf("%w: %w", errUnhealthy, problem)
	if m.joined.Load() {
		m.endHeartbeats()
		err = m.leave(ctx)
	}
	if changed {
		m.report(heartbeat{err: fmt.Errorf("%w: %q is out of pool %q: %w", ErrLost, m.name, m.pool.name, problem)})
	}
	m.listed = true
	return cmp.Or(err, m.sendIfAllowed(ctx, "POOLFAIL", problem.Error()))
}
