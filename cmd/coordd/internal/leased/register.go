package leased

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"syscall"
	"time"

	"coordd/cmd/coordd/internal/job"
	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/wait"
)

// registerGrace is how long processes get between SIGTERM and SIGKILL.
const registerGrace = 5 * time.Second

// Registration keeps a member in a pool while its check passes and its command, if any, runs.
type Registration struct {
	Config
	Pool, Member string
	Weight       string // "" means 1, or none if the pool is a set
	Check        Check

	session    *remote.Session
	registered bool // at least once
}

// Run returns the exit status for this process.
func (r *Registration) Run() (int, error) {
	signals := job.Signals()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	interruption := cancelOnSignal(signals, cancel)
	var err error
	if r.session, err = r.connect(ctx); err == nil {
		defer r.session.Close()
	}
	if interruption() != nil {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	if len(r.Command) > 0 {
		return r.runCommand(signals)
	}
	defer cancelOnSignal(signals, cancel)()
	return 0, r.followHealth(ctx)
}

func (r *Registration) runCommand(signals <-chan os.Signal) (int, error) {
	j, err := job.Start(r.Command, nil)
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	failed := make(chan error, 1)
	var registrar sync.WaitGroup
	registrar.Go(func() {
		if err := r.followHealth(ctx); err != nil {
			failed <- err
		}
	})
	deregister := func() {
		cancel()
		registrar.Wait()
	}
	for {
		select {
		case sig := <-signals:
			if sig == syscall.SIGTERM || sig == syscall.SIGINT || sig == syscall.SIGQUIT {
				deregister() // first, so that no new requests arrive while the command shuts down
			}
			j.Forward(sig)
		case err := <-failed:
			deregister()
			return 0, errors.Join(err, j.Stop(registerGrace))
		case <-j.Exited():
			deregister()
			return j.Status(), j.Stop(registerGrace)
		}
	}
}

// followHealth keeps the member registered during each healthy period, until ctx ends.
func (r *Registration) followHealth(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var (
		failure   error
		keeper    sync.WaitGroup
		endPeriod = func() {}
	)
	r.Check.run(ctx, func(problem error) {
		if problem != nil {
			r.Log.Printf("health check failed: %v; waiting for it to pass", problem)
			endPeriod()
			keeper.Wait()
			return
		}
		period, end := context.WithCancel(ctx)
		endPeriod = end
		keeper.Go(func() {
			if err := r.keepRegistered(period); err != nil {
				failure = err
				cancel()
			}
		})
	})
	keeper.Wait()
	return failure
}

// keepRegistered takes a new lease whenever one is lost, until ctx ends. It fails only if
// the member has never been registered: later errors are no reason to stop a service.
func (r *Registration) keepRegistered(ctx context.Context) error {
	for {
		l, err := r.grant(ctx, r.session, "register "+r.Pool+" "+r.Member)
		if err == nil {
			err = r.keepMember(l)
			l.revoke()
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, errLeaseEnded):
			r.Log.Printf("%v; registering again", err)
		case !r.registered:
			return err
		default:
			r.Log.Printf("%v; retrying", err)
			wait.Sleep(ctx, r.renewInterval())
		}
	}
}

// keepMember adds the member, and adds it again if it disappears, until the lease ends.
func (r *Registration) keepMember(l *lease) error {
	for first := true; ; first = false {
		reply, err := l.call("PTTL", r.Pool, r.Member)
		if err != nil {
			return err
		}
		if missing := reply.Int == -2; missing || first {
			if err := r.add(l); err != nil {
				return err
			}
			r.registered = true
			r.Log.Printf("registered %s in %s", remote.Printable(r.Member), remote.Printable(r.Pool))
		}
		if !wait.Sleep(l.ctx, r.renewInterval()) {
			return context.Cause(l.ctx)
		}
	}
}

func (r *Registration) add(l *lease) error {
	_, err := l.call("LEASE", "DO", l.id, "ZADD", r.Pool, cmp.Or(r.Weight, "1"), r.Member)
	if remote.Code(err) != "WRONGTYPE" {
		return err
	}
	if r.Weight != "" {
		return fmt.Errorf("--weight needs a pool that is a sorted set: %w", err)
	}
	_, err = l.call("LEASE", "DO", l.id, "SADD", r.Pool, r.Member)
	return err
}
