package leased

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"

	"coordd/cmd/coordd/internal/job"
	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/wait"
	"coordd/resp"
)

// The environment variables that a command under a lock receives.
const (
	LockNameVariable  = "COORDD_LOCK_NAME"
	LockTokenVariable = "COORDD_LOCK_TOKEN"
)

// Exit statuses of Lock.Run, other than the command's.
const (
	statusNotAcquired = 75 // EX_TEMPFAIL of sysexits.h
	statusLost        = 76
)

// quietWait is how long a wait for the lock goes unreported.
const quietWait = time.Second

var (
	errHeld        = errors.New("it is held by another owner")
	errNoAnswer    = errors.New("the cluster did not answer in time")
	errRemoved     = errors.New("it was deleted, or its lease ended")
	errUnconfirmed = errors.New("no renewal was confirmed in time")
)

// Lock runs a command while it holds an exclusive lock.
type Lock struct {
	Config
	Name  string
	Wait  time.Duration // how long to wait for the lock; negative means no limit
	Grace time.Duration // between SIGTERM and SIGKILL; at most half of TTL
}

// hold is an acquired lock.
type hold struct {
	*lease
	token     string
	feed      remote.Feed // of the lock's key, from when it was known to be held
	confirmed time.Time   // when the last confirmed renewal was sent
}

// Run returns the exit status for this process.
func (l *Lock) Run() (int, error) {
	signals := job.Signals()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	interruption := cancelOnSignal(signals, cancel)
	var h *hold
	session, err := l.connect(ctx)
	if err == nil {
		defer session.Close()
		if h, err = l.acquire(ctx, session); err == nil {
			defer h.revoke()
		}
	}
	switch sig := interruption(); {
	case sig != nil:
		return job.SignalStatus(sig), nil
	case errors.Is(err, errHeld), errors.Is(err, errNoAnswer):
		l.Log.Printf("lock %s was not acquired: %v", remote.Printable(l.Name), err)
		return statusNotAcquired, nil
	case err != nil:
		return 0, err
	}
	return l.runCommand(h, signals)
}

// cancelOnSignal reads signals until the returned function is called. That returns the one
// for which cancel was called, or nil.
func cancelOnSignal(signals <-chan os.Signal, cancel func()) func() os.Signal {
	stop, result := make(chan struct{}), make(chan os.Signal, 1)
	go func() {
		defer close(result)
		for {
			select {
			case sig := <-signals:
				if job.Terminates(sig) {
					result <- sig
					cancel()
					return
				}
			case <-stop:
				return
			}
		}
	}()
	return func() os.Signal {
		close(stop)
		return <-result
	}
}

// acquire starts over if it loses its lease or the lock before the command could start.
func (l *Lock) acquire(ctx context.Context, session *remote.Session) (*hold, error) {
	waitEnd := time.Now().Add(l.Wait)
	if l.Wait >= 0 {
		// The server ends the wait. This timer is for a cluster that does not answer.
		var cancel context.CancelCauseFunc
		ctx, cancel = context.WithCancelCause(ctx)
		defer time.AfterFunc(l.Wait+revokeAttempts*l.replyTimeout(), func() { cancel(errNoAnswer) }).Stop()
	}
	for {
		lease, err := l.grant(ctx, session, "lock "+l.Name)
		if err == nil {
			var h *hold
			if h, err = l.take(lease, waitEnd); err == nil {
				return h, nil
			}
			lease.revoke()
		} else if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		if !errors.Is(err, errLeaseEnded) && !errors.Is(err, errRemoved) {
			return nil, err
		}
	}
}

func (l *Lock) take(lease *lease, waitEnd time.Time) (*hold, error) {
	owner := processName() + "/" + lease.id
	waiting, stopWaiting := context.WithCancel(lease.ctx)
	lease.workers.Go(func() { l.explainWait(waiting, lease) })
	reply, err := lease.retry(l.Wait, func(c *remote.Conn) (resp.Reply, error) {
		args := []string{"LEASE", "DO", lease.id, "LOCK", l.Name, owner, "0"}
		if left := time.Until(waitEnd); l.Wait < 0 || left > 0 {
			args = append(args, "WAIT", millis(max(left, 0)))
		}
		return c.Call(args...)
	})
	stopWaiting()
	if err != nil {
		return nil, err
	}
	if reply.Kind != resp.IntKind {
		return nil, errHeld
	}
	h := &hold{lease: lease, token: strconv.FormatInt(reply.Int, 10)}
	h.feed = remote.Feed{Session: lease.session, Key: l.Name, Cursor: remote.FromState}
	if err := h.follow(true); err != nil {
		return nil, err
	}
	h.confirmed, err = lease.renew() // the last one may date from before an outage
	return h, err
}

// explainWait says what the wait is for, unless it ends soon. The holders are left out if
// the user may not run LOCKINFO.
func (l *Lock) explainWait(waiting context.Context, lease *lease) {
	if !wait.Sleep(waiting, quietWait) {
		return
	}
	text := "waiting for lock " + remote.Printable(l.Name)
	info, _ := lease.call("LOCKINFO", l.Name)
	if holders := field(info, "holders").Elems; len(holders) > 0 {
		text += ", which is held by " + remote.Printable(field(holders[0], "owner").Str)
		if len(holders) > 1 {
			text += fmt.Sprintf(" and %d more", len(holders)-1)
		}
	}
	if waiting.Err() == nil {
		l.Log.Print(text)
	}
}

// field returns a value of a map in RESP2.
func field(pairs resp.Reply, name string) resp.Reply {
	for i := 0; i+1 < len(pairs.Elems); i += 2 {
		if pairs.Elems[i].Str == name {
			return pairs.Elems[i+1]
		}
	}
	return resp.Reply{}
}

// follow reads the lock's changes until it is no longer held or the lease ends. With
// untilSynced it returns nil once the current state has shown the lock as held.
func (h *hold) follow(untilSynced bool) error {
	held, synced := !untilSynced, !untilSynced
	for {
		events, err := h.feed.Next(h.ctx)
		if h.ctx.Err() != nil {
			return context.Cause(h.ctx)
		}
		if err != nil {
			return err
		}
		for _, e := range events {
			switch e.Kind {
			case remote.KindReset:
				held, synced = false, false
			case remote.KindSynced:
				synced = true
			default: // an exclusive lock changes only when its holder does
				held = e.Kind == remote.KindSet && e.Value != nil && *e.Value == h.token
			}
		}
		if synced && !held {
			return errRemoved
		}
		if synced && untilSynced {
			return nil
		}
	}
}

// killTime is when the command must be gone. It leaves a tenth of the TTL for clock drift
// and for SIGKILL to take effect.
func (l *Lock) killTime(h *hold) time.Time { return h.confirmed.Add(l.TTL - l.TTL/10) }

func (l *Lock) runCommand(h *hold, signals <-chan os.Signal) (int, error) {
	j, err := job.Start(l.Command, []string{LockNameVariable + "=" + l.Name, LockTokenVariable + "=" + h.token})
	if err != nil {
		return 0, err
	}
	var follower sync.WaitGroup
	follower.Go(func() { h.stop(h.follow(false)) })
	defer follower.Wait()
	defer h.stop(nil)

	lost := l.supervise(h, j, signals)
	if lost != nil {
		l.Log.Printf("lost lock %s: %v; stopping the command", remote.Printable(l.Name), lost)
	}
	if err := j.Stop(min(l.Grace, time.Until(l.killTime(h)))); err != nil {
		return 0, fmt.Errorf("stopping the command: %w", err)
	}
	if lost != nil {
		return statusLost, nil
	}
	return j.Status(), nil
}

// supervise returns nil when the command ends, or else why the lock is lost.
func (l *Lock) supervise(h *hold, j *job.Job, signals <-chan os.Signal) error {
	j.KillAt(l.killTime(h))
	for exited := false; ; {
		switch {
		case !time.Now().Before(l.killTime(h)): // this process was suspended, and the guard has fired
			return errUnconfirmed
		case exited:
			return context.Cause(h.ctx)
		}
		select {
		case sig := <-signals:
			j.Forward(sig)
		case sent := <-h.renewed:
			if sent.After(h.confirmed) && time.Now().Before(l.killTime(h)) {
				h.confirmed = sent
				j.KillAt(l.killTime(h))
			}
		case <-time.After(time.Until(l.killTime(h)) - l.Grace):
			return errUnconfirmed
		case <-h.ctx.Done():
			return context.Cause(h.ctx)
		case <-j.Exited():
			exited = true
		}
	}
}
