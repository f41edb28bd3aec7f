package follow

import (
	"context"
	"errors"
	"fmt"
	"time"

	"coordd/internal/wait"
)

const (
	// outageLimit is how long a cut-over waits for a server that does not answer.
	outageLimit = 15 * time.Second
	// quietPeriod is the least time for which a cut-over watches for writes.
	quietPeriod = 500 * time.Millisecond
)

func (f *follower) cuttingOver() bool { return f.cfg.CutOver != nil && f.cfg.CutOver.Load() }

func (f *follower) endOutage() { f.outageBegan = time.Time{} }

// waitingFor reports a temporary failure. It returns an error once a cut-over has made
// no progress for outageLimit.
func (f *follower) waitingFor(server string, cause error) error {
	f.monitor.notice("waiting for %s: %v", server, cause)
	switch {
	case !f.cuttingOver():
	case f.outageBegan.IsZero():
		f.outageBegan = time.Now()
	case time.Since(f.outageBegan) > outageLimit:
		return fmt.Errorf("the copy is not verified: %s is unavailable: %v", server, cause)
	}
	return nil
}

// retry repeats an idempotent request while it fails temporarily.
func (f *follower) retry(ctx context.Context, server string, request func() error) error {
	for range requestBackoff.Attempts(ctx) {
		err := request()
		if !temporary(err) || ctx.Err() != nil {
			return err
		}
		if err := f.waitingFor(server, err); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// comparison is a verification, and where the follower stood when it began.
type comparison struct {
	*Verification
	history *history
	writes  int64
}

// compare catches up with the source and compares both sides.
func (f *follower) compare(ctx context.Context) (comparison, error) {
	f.source.close() // makes Sentinel or the Redis Cluster name the master again
	for range requestBackoff.Attempts(ctx) {
		f.enter(Draining)
		err := f.drain(ctx)
		c, began := comparison{history: f.history, writes: f.writes}, time.Now()
		for err == nil && !f.settled() && f.writes == c.writes {
			err = f.stepWhileLinked(ctx, noLimit)
		}
		if err != nil {
			return c, err
		}
		f.enter(Verifying)
		if c.Verification, err = f.verify(ctx); err == nil {
			wait.Sleep(ctx, quietPeriod-time.Since(began))
			return c, context.Cause(ctx)
		}
		if temporary(err) {
			err = errors.Join(f.waitingFor("a server", err), f.watchSlots(ctx))
		}
		if err != nil {
			return c, err
		}
	}
	return comparison{}, context.Cause(ctx)
}

// drainShard is drain, after which the shard must still have the slots it began with.
func (f *follower) drainShard(ctx context.Context) error {
	if err := f.drain(ctx); err != nil {
		return err
	}
	return f.retry(ctx, "the source", func() error { return f.checkSlots(ctx) })
}

// drain applies the stream up to the source's current offset. While the source is
// unreachable it applies what has been received.
func (f *follower) drain(ctx context.Context) error {
	for {
		goal, err := f.sourcePosition(ctx)
		if err == nil && goal.detached {
			err = networkError{errors.New("it is a replica that has lost its master")}
		}
		if temporary(err) {
			err = f.waitingFor("the source", err)
			for until := time.Now().Add(time.Second); err == nil && time.Now().Before(until); {
				err = f.step(ctx, noLimit)
			}
			if err == nil {
				continue
			}
		}
		for err == nil && goal.id == f.history.id.Load() {
			if f.applied >= goal.offset {
				return nil
			}
			err = f.stepWhileLinked(ctx, goal.offset)
		}
		if err != nil {
			return err
		}
	}
}

func (f *follower) sourcePosition(ctx context.Context) (*sample, error) {
	samples, err := f.sampleSource(ctx, nil)
	if err != nil {
		return nil, err
	}
	return samples[0], nil
}

// stepWhileLinked is step for callers that need more of the stream and cannot wait forever.
func (f *follower) stepWhileLinked(ctx context.Context, limit int64) error {
	if !f.link.connected.Load() {
		if err := f.waitingFor("the source", errors.New("the replication link is down")); err != nil {
			return err
		}
	}
	return f.step(ctx, limit)
}
