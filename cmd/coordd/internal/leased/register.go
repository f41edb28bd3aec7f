package leased

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"coordd/client"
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
	Weight       *float64 // nil means 1, or none if the pool is a set
	Check        Check

	session *remote.Session
	report  *failureReport
	member  *client.Member // the latest registration; nil before the first
	failing bool           // a failed check was reported, and the member has not been added since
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
		return 0, cmp.Or(r.findCommand(), err)
	}
	r.report = &failureReport{session: r.session, log: r.Log, pool: r.Pool, member: r.Member, timeout: r.replyTimeout()}
	if len(r.Command) > 0 {
		return r.runCommand(signals)
	}
	defer cancelOnSignal(signals, cancel)()
	err = r.followHealth(ctx)
	r.reportCleanStop()
	return 0, err
}

// reportCleanStop follows followHealth. A service that has stopped on purpose is no longer a failure.
func (r *Registration) reportCleanStop() {
	if r.failing {
		r.report.withdraw()
	}
}

// isStopSignal reports whether an exit status is that of a process that was asked to stop.
func isStopSignal(status int) bool {
	signal := syscall.Signal(status - 128)
	return signal == syscall.SIGTERM || signal == syscall.SIGINT || signal == syscall.SIGHUP
}

func (r *Registration) runCommand(signals <-chan os.Signal) (int, error) {
	j, err := job.Start(r.Command, nil, os.Stdin)
	if err != nil {
		r.report.once("its command could not start: " + err.Error())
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
	for stopping := false; ; {
		select {
		case sig := <-signals:
			if sig == syscall.SIGTERM || sig == syscall.SIGINT || sig == syscall.SIGQUIT {
				deregister() // first, so that no new requests arrive while the command shuts down
				stopping = true
			}
			j.Forward(sig)
		case err := <-failed:
			deregister()
			return 0, errors.Join(err, j.Stop(registerGrace))
		case <-j.Exited():
			deregister()
			if stopping || j.Status() == 0 || isStopSignal(j.Status()) { // systemd signals the command too, and it may be faster
				r.reportCleanStop()
			} else {
				r.report.once("its command " + j.Ending())
			}
			return j.Status(), j.Stop(registerGrace)
		}
	}
}

// followHealth keeps the member registered during each healthy period, and reported during the others, until ctx ends.
func (r *Registration) followHealth(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var (
		failure   error
		keeper    sync.WaitGroup
		endPeriod = func() {}
		reason    atomic.Value // of the latest failed check
	)
	r.Check.run(ctx, func(problem error, changed bool) {
		if problem != nil {
			reason.Store("health check failed: " + problem.Error())
		}
		if !changed {
			return
		}
		if problem != nil {
			r.Log.Printf("health check failed: %v; waiting for it to pass", problem)
		}
		endPeriod()
		keeper.Wait()
		period, end := context.WithCancel(ctx)
		endPeriod = end
		keeper.Go(func() {
			if problem != nil {
				r.failing = true
				r.report.keep(period, r.TTL, reason.Load)
				return
			}
			if err := r.keepRegistered(period); err != nil {
				failure = err
				cancel()
			}
		})
	})
	keeper.Wait()
	return failure
}

// keepRegistered keeps the member in the pool until ctx ends. It fails only if the member has
// never been registered: later errors are no reason to stop a service.
func (r *Registration) keepRegistered(ctx context.Context) error {
	for {
		switch err := r.session.Retry(ctx, func() error { return r.register(ctx) }); {
		case err == nil:
			r.failing = false
			r.Log.Printf("registered %s in %s", remote.Printable(r.Member), remote.Printable(r.Pool))
			<-ctx.Done()
			r.release("member "+remote.Printable(r.Member), r.member.Leave)
			return nil
		case ctx.Err() != nil:
			return nil
		case r.member != nil:
			r.Log.Printf("%v; retrying", err)
			wait.Sleep(ctx, r.renewInterval())
		case r.Weight != nil && remote.Code(err) == "WRONGTYPE":
			return fmt.Errorf("--weight needs a pool that is a sorted set; \"coordd pool convert\" makes one of a plain set, "+
				"and keeps its members' expiry: %w", err)
		default:
			return err
		}
	}
}

func (r *Registration) register(ctx context.Context) (err error) {
	var member *client.Member
	if r.member != nil {
		member, err = r.member.Rejoin(ctx)
	} else {
		cfg := client.MemberConfig{Weight: 1, TTL: r.TTL}
		if r.Weight != nil {
			cfg.Weight, cfg.Drained = *r.Weight, *r.Weight == 0
		}
		member, err = client.NewPool(r.session.Client, r.Pool).Register(ctx, r.Member, cfg)
	}
	if err == nil {
		r.member = member
		member.OnError(r.logHeartbeat)
	}
	return err
}

// logHeartbeat leaves outages to the session, which reports each once.
func (r *Registration) logHeartbeat(err error) {
	if errors.Is(err, client.ErrLost) {
		r.Log.Print(remote.Printable(err.Error()))
	} else if !remote.Temporary(err) {
		r.Log.Printf("%v; retrying", r.session.Explain(err))
	}
}
