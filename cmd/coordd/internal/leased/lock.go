package leased

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"coordd/client"
	"coordd/cmd/coordd/internal/job"
	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/wait"
)

// The environment variables that a command under a lock receives.
const (
	LockNameVariable  = "COORDD_LOCK_NAME"
	LockTokenVariable = "COORDD_LOCK_TOKEN"
)

// Exit statuses of Lock.Run, other than the command's.
const (
	StatusNotAcquired = 75 // EX_TEMPFAIL of sysexits.h
	statusLost        = 76
)

const (
	// quietWait is how long a wait for the lock goes unreported.
	quietWait    = time.Second
	maxLeaseName = 256 // bytes; the server's limit
	// checksPerTTL is how often the lock's deadline is passed on to the command's guard.
	checksPerTTL = 50
)

var (
	errHeld        = errors.New("it is held by another owner")
	errRemoved     = errors.New("it was deleted, or its lease ended")
	errUnconfirmed = errors.New("no renewal was confirmed in time")
)

// Lock runs a command while it holds an exclusive lock.
type Lock struct {
	Config
	Name  string
	Wait  time.Duration // how long to wait for the lock; negative means no limit
	Grace time.Duration // between SIGTERM and SIGKILL; at most half of TTL
	// MinHold is how long after its acquisition the lock stays held, however the command ends.
	MinHold time.Duration
	// ConflictStatus is the exit status if another owner holds the lock.
	ConflictStatus int
}

// hold is an acquired lock.
type hold struct {
	lease *client.Lease
	lock  *client.Lock
	feed  remote.Feed // of the lock's key, from when it was known to be held

	keepUntil time.Time // the end of MinHold
	keep      bool      // the command has started, and nobody has removed the lock
}

func (h *hold) token() string { return strconv.FormatInt(h.lock.Token(), 10) }

// Run returns the exit status for this process.
func (l *Lock) Run() (int, error) {
	if err := l.findCommand(); err != nil { // now, rather than after a long wait for the lock
		return 0, err
	}
	signals := job.Signals()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	interruption := cancelOnSignal(signals, cancel)
	var h *hold
	session, err := l.connect(ctx)
	if err == nil {
		defer session.Close()
		if h, err = l.acquire(ctx, session); err == nil {
			defer l.finish(h)
		}
	}
	switch sig := interruption(); {
	case sig != nil:
		return job.SignalStatus(sig), nil
	case errors.Is(err, errHeld), errors.Is(err, errNoAnswer):
		l.Log.Printf("lock %s was not acquired: %v", remote.Printable(l.Name), err)
		if errors.Is(err, errHeld) {
			return l.ConflictStatus, nil
		}
		return StatusNotAcquired, nil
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
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, l.Wait+releaseAttempts*l.replyTimeout(), errNoAnswer)
		defer cancel()
	}
	name := processName() + " lock " + l.Name
	interval := min(l.renewInterval(), (l.TTL*9/10-l.Grace)/3) // a long grace leaves less time for a confirmation
	cfg := client.LeaseConfig{
		TTL: l.TTL, RenewInterval: interval, Name: strings.ToValidUTF8(name[:min(len(name), maxLeaseName)], ""),
		ErrorLog: log.New(io.Discard, "", 0), // supervise explains a loss
	}
	for {
		h := &hold{feed: remote.Feed{Session: session, Key: l.Name, Cursor: remote.FromState}}
		err := l.retry(ctx, session, waitEnd, func() (err error) {
			h.lease, err = client.Grant(ctx, session.Client, cfg)
			return err
		})
		if err != nil {
			return nil, err
		}
		if err = l.take(h.lease.Context(ctx), h, waitEnd); err == nil {
			return h, nil
		}
		lost := h.lease.Err() != nil || errors.Is(err, errRemoved) || errors.Is(err, client.ErrLost)
		l.finish(h)
		if !lost {
			return nil, err
		}
	}
}

// retry is Session.Retry, except that a refusal is final once the time to wait is over.
func (l *Lock) retry(ctx context.Context, session *remote.Session, waitEnd time.Time, attempt func() error) error {
	var refusal error
	err := session.Retry(ctx, func() error {
		err := attempt()
		if remote.IsPressure(err) && l.Wait >= 0 && !time.Now().Before(waitEnd) {
			refusal = session.Explain(err)
			return nil
		}
		return err
	})
	return cmp.Or(err, refusal)
}

// finish revokes the lease, which releases the lock unless MinHold has detached it. The lock
// is then left to expire at the end of MinHold, or released here.
func (l *Lock) finish(h *hold) {
	send := func(args ...any) {
		l.release("lock "+remote.Printable(l.Name), func(ctx context.Context) error {
			err := h.feed.Session.Do(ctx, args...).Err()
			if !errors.Is(err, remote.ErrNull) {
				return err
			}
			return client.ErrNotHeld
		})
	}
	if left := time.Until(h.keepUntil); h.keep && left > 0 {
		send("LOCK", l.Name, h.lock.Owner(), left.Milliseconds()+1, "TOKEN", h.token(), "DETACH") // the last renewal may reach further
	} else if !h.keepUntil.IsZero() {
		defer send("UNLOCK", l.Name, h.lock.Owner()) // after the renewals have stopped
	}
	l.release("lease "+h.lease.ID(), func(context.Context) error { return h.lease.Revoke() })
}

func (l *Lock) take(ctx context.Context, h *hold, waitEnd time.Time) error {
	session := h.feed.Session
	waiting, stopWaiting := context.WithCancel(ctx)
	go l.explainWait(waiting, session)
	whileWaiting := log.New(l.Log.Writer(), l.Log.Prefix(), l.Log.Flags())
	defer whileWaiting.SetOutput(io.Discard) // supervise explains a loss
	cfg := client.LockConfig{Owner: processName() + "/" + h.lease.ID(), Lease: h.lease, ErrorLog: whileWaiting}
	err := l.retry(ctx, session, waitEnd, func() (err error) {
		h.lock, err = l.lock(ctx, session.Client, cfg, waitEnd)
		return err
	})
	stopWaiting()
	if errors.Is(err, client.ErrHeld) {
		return errHeld
	}
	if err != nil {
		return err
	}
	ctx = h.lock.Context(ctx)
	if l.MinHold > 0 {
		h.keepUntil = time.Now().Add(l.MinHold)
		if err := session.Retry(ctx, func() error { return h.lock.KeepUntil(ctx, h.keepUntil) }); err != nil {
			return err
		}
	}
	if err := h.follow(ctx, true); err != nil {
		return err
	}
	// After an outage, the command must not start until a renewal has given it time.
	for time.Until(h.lock.Deadline()) < l.Grace+l.TTL/10 {
		if !wait.Sleep(ctx, l.TTL/checksPerTTL) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// lock waits until waitEnd, and then asks once more, to tell a held lock from an outage.
func (l *Lock) lock(ctx context.Context, db *client.Client, cfg client.LockConfig, waitEnd time.Time) (*client.Lock, error) {
	if l.Wait < 0 {
		return client.Acquire(ctx, db, l.Name, cfg)
	}
	if time.Now().Before(waitEnd) {
		waiting, cancel := context.WithDeadline(ctx, waitEnd)
		defer cancel()
		if lock, err := client.Acquire(waiting, db, l.Name, cfg); err == nil || time.Now().Before(waitEnd) {
			return lock, err
		}
	}
	return client.TryAcquire(ctx, db, l.Name, cfg)
}

// processName tells an operator where to find this process.
func processName() string {
	host, _ := os.Hostname()
	return fmt.Sprintf("%s:%d", host, os.Getpid())
}

// explainWait says what the wait is for, unless it ends soon. The holders are left out if
// the user may not run LOCKINFO.
func (l *Lock) explainWait(waiting context.Context, session *remote.Session) {
	if !wait.Sleep(waiting, quietWait) {
		return
	}
	text := "waiting for lock " + remote.Printable(l.Name)
	info, _ := session.Do(waiting, "LOCKINFO", l.Name).Val().(map[any]any)
	if holders, _ := info["holders"].([]any); len(holders) > 0 {
		holder, _ := holders[0].(map[any]any)
		text += ", which is held by " + remote.Printable(fmt.Sprint(holder["owner"]))
		if len(holders) > 1 {
			text += fmt.Sprintf(" and %d more", len(holders)-1)
		}
	}
	if waiting.Err() == nil {
		l.Log.Print(text)
	}
}

// follow reads the lock's changes until it is no longer held or ctx ends. With
// untilSynced it returns nil once the current state has shown the lock as held.
func (h *hold) follow(ctx context.Context, untilSynced bool) error {
	held, synced := !untilSynced, !untilSynced
	for {
		events, err := h.feed.Next(ctx)
		if ctx.Err() != nil {
			return context.Cause(ctx)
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
				held = e.Kind == remote.KindSet && e.Value != nil && *e.Value == h.token()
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

func (l *Lock) runCommand(h *hold, signals <-chan os.Signal) (int, error) {
	j, err := job.Start(l.Command, []string{LockNameVariable + "=" + l.Name, LockTokenVariable + "=" + h.token()}, os.Stdin)
	if err != nil {
		return 0, err
	}
	lost := l.supervise(h, j, signals)
	h.keep = !errors.Is(lost, errRemoved)
	if lost != nil {
		l.Log.Printf("lost lock %s: %v; stopping the command", remote.Printable(l.Name), lost)
	}
	if err := j.Stop(min(l.Grace, time.Until(h.lock.Deadline()))); err != nil {
		return 0, fmt.Errorf("stopping the command: %w", err)
	}
	if lost != nil {
		return statusLost, nil
	}
	return j.Status(), nil
}

// supervise returns nil when the command ends, or else why the lock is lost. The command must
// be gone by the lock's deadline, which leaves time for clock drift and for SIGKILL to act.
func (l *Lock) supervise(h *hold, j *job.Job, signals <-chan os.Signal) error {
	ctx, stop := context.WithCancelCause(context.Background())
	defer stop(nil)
	go func() { stop(h.follow(ctx, false)) }() // ends with the session at the latest
	var killTime time.Time
	for exited := false; ; {
		if !killTime.IsZero() && !time.Now().Before(killTime) { // this process was suspended, and the guard has fired
			return errUnconfirmed
		}
		if deadline := h.lock.Deadline(); deadline.After(killTime) {
			killTime = deadline
			j.KillAt(killTime)
		}
		left := time.Until(killTime) - l.Grace
		switch {
		case h.lock.Err() != nil && time.Now().Before(killTime):
			return errRemoved
		case exited || ctx.Err() != nil:
			return context.Cause(ctx)
		case left <= 0:
			return errUnconfirmed
		}
		select {
		case sig := <-signals:
			j.Forward(sig)
		case <-time.After(min(left, l.TTL/checksPerTTL)):
		case <-h.lock.Done():
		case <-ctx.Done():
		case <-j.Exited():
			exited = true
		}
	}
}
