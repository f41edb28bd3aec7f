// Package healthcheck turns repeated probes of a service into its health, for coordd register and the Go client.
package healthcheck

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"coordd/internal/wait"
)

// The defaults of a Rule.
const (
	DefaultInterval = 2 * time.Second
	DefaultFailures = 2
	DefaultPasses   = 1
)

// Rule says how often a service is probed, and when its health changes. The first result decides alone.
type Rule struct {
	Interval time.Duration // also the time limit of each probe
	Failures int           // in a row, until a healthy service counts as unhealthy
	Passes   int           // in a row, until an unhealthy one counts as healthy
}

// Checker follows the health of one service. It is not safe for concurrent use.
type Checker struct {
	rule  Rule
	probe func(context.Context) error

	running  chan struct{} // is full during a probe, so that those that hang do not pile up
	due      time.Time     // of the next probe; zero before the first
	contrary int           // results in a row that contradict the health
	problem  error         // the latest failure, or nil while the service is healthy
}

// New returns a Checker that has not probed yet.
func New(rule Rule, probe func(context.Context) error) *Checker {
	return &Checker{rule: rule, probe: probe, running: make(chan struct{}, 1)}
}

// Problem returns why the service is unhealthy, or nil.
func (c *Checker) Problem() error { return c.problem }

// Next waits until a probe is due, and runs it. It reports whether that was the first or has changed the
// health. It fails only if ctx ends.
func (c *Checker) Next(ctx context.Context) (changed bool, err error) {
	first := c.due.IsZero()
	if !first && !wait.Sleep(ctx, time.Until(c.due)) {
		return false, context.Cause(ctx)
	}
	c.due = time.Now().Add(c.rule.Interval)
	result := c.probeInTime(ctx)
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	needed := c.rule.Failures
	if result == nil {
		needed = c.rule.Passes
	}
	contradicts := (result == nil) != (c.problem == nil)
	if c.contrary++; first || !contradicts || c.contrary >= needed {
		c.problem, c.contrary = result, 0
		return first || contradicts, nil
	}
	return false, nil
}

// probeInTime also returns in time if the probe ignores its context.
func (c *Checker) probeInTime(ctx context.Context) error {
	ctx, cancel := context.WithDeadline(ctx, c.due)
	defer cancel()
	result := make(chan error, 1)
	select {
	case c.running <- struct{}{}:
		go func() {
			defer func() { <-c.running }()
			result <- c.probe(ctx)
		}()
	case <-ctx.Done():
	}
	select {
	case err := <-result:
		if netErr, ok := errors.AsType[net.Error](err); !ok || !netErr.Timeout() || time.Now().Before(c.due) {
			return err
		}
	case <-ctx.Done():
	}
	return fmt.Errorf("no response within %v", c.rule.Interval)
}
