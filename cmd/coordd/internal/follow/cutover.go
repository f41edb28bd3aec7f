package follow

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	// outageLimit is how long a cut-over waits for a server that does not answer.
	outageLimit = 15 * time.Second
	// quietPeriod is the least time for which a cut-over watches for writes.
	quietPeriod = 500 * time.Millisecond
)

func (f *follower) cuttingOver() bool {
	select {
	case <-f.cfg.CutOver:
		return true
	default:
		return false
	}
}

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
	for {
		err := request()
		if !temporary(err) || ctx.Err() != nil {
			return err
		}
		if err := errors.Join(f.waitingFor(server, err), pause(ctx, retryDelay)); err != nil {
			return err
		}
	}
}

// cutOver catches up with the source and compares both sides.
func (f *follower) cutOver(ctx context.Context) (*Verification, error) {
	f.source.close() // makes Sentinel name the master again
	for {
		f.enter(Draining)
		if err := f.drain(ctx); err != nil {
			return nil, err
		}
		history, writes, began := f.history, f.writes, time.Now()
		for !f.settled() && f.writes == writes {
			if err := f.stepWhileLinked(ctx, noLimit); err != nil {
				return nil, err
			}
		}
		f.enter(Verifying)
		v, err := f.verify(ctx)
		if temporary(err) {
			if err = errors.Join(f.waitingFor("a server", err), pause(ctx, retryDelay)); err == nil {
				continue
			}
		}
		if err != nil {
			return nil, err
		}
		if err := pause(ctx, quietPeriod-time.Since(began)); err != nil {
			return nil, err
		}
		if err := f.drain(ctx); err != nil {
			return nil, err
		}
		if f.history == history {
			v.SourceWrites = f.writes - writes
			v.Equal = v.Differences == 0 && v.SourceWrites == 0
			return v, nil
		}
	}
}

// drain applies the stream up to the source's current offset. While the source is
// unreachable it applies what has been received.
func (f *follower) drain(ctx context.Context) error {
	for {
		goal, err := f.sampleSource(ctx, nil)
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

// stepWhileLinked is step for callers that need more of the stream and cannot wait forever.
func (f *follower) stepWhileLinked(ctx context.Context, limit int64) error {
	if !f.link.connected.Load() {
		if err := f.waitingFor("the source", errors.New("the replication link is down")); err != nil {
			return err
		}
	}
	return f.step(ctx, limit)
}
