package client

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"coordd/internal/wait"
)

const (
	// settleGrace is how long a worker that is stopping waits for the reply to an ACK or NACK.
	settleGrace = 5 * time.Second
	// hookWait is how long a worker waits for OnFailure, which may depend on what has just failed.
	hookWait = time.Second
	// maxGateTime is how long a handler without a time limit counts in the gate. One that hangs must not stop all others.
	maxGateTime = time.Minute
	// overdueGateTime is how long a handler counts in the gate after its time limit. It may yet kill the process.
	overdueGateTime = 10 * time.Second
	// maxErrorBytes is a little more than the server keeps, so that it makes the cut.
	maxErrorBytes = 600
)

// job is one delivery of an item. It renews the reservation until it has settled it.
type job struct {
	*worker
	reservation
	lease  lease
	shared *settlement // its part in a request that may bring the next item; may be nil
}

func (w *worker) start(r reservation) *job {
	j := &job{worker: w, reservation: r, lease: lease{ttl: w.cfg.Lease, every: w.cfg.Lease / 3}}
	j.lease.renew = func(ctx context.Context) (bool, error) {
		return j.lease.fallback.renew(ctx, w.db, "EXTEND", w.list, r.Ticket, "PX", millis(w.cfg.Lease))
	}
	j.lease.keep(r.sent)
	return j
}

// run calls the handler and ends the reservation. It returns the next item for its slot, or nil. working
// is the context of Work.
func (j *job) run(working context.Context) (next *reservation) {
	j.execute(working)
	s := j.shared
	switch {
	case s == nil:
		return nil
	case wait.IsClosed(s.done):
		return s.next
	}
	go func() { // the worker has stopped; this ends with the request
		<-s.done
		if s.next != nil {
			j.handBackLate([]*reservation{s.next})
		}
	}()
	return nil
}

func (j *job) execute(working context.Context) {
	leave, admitted := j.admit(working)
	if !admitted && j.handBack(working) {
		return
	}
	// If a server below feature version 3 has refused to take the item back, it is handled after all.
	err := j.call(context.WithoutCancel(working))
	if errors.Is(err, ErrTimeLimit) && !j.alone {
		time.AfterFunc(overdueGateTime, leave)
	} else {
		leave()
	}
	stopped := working.Err() != nil && (errors.Is(err, working.Err()) || errors.Is(err, context.Cause(working)))
	switch {
	case err == nil:
		j.end(working, true, j.command("ACK"))
	case !stopped || !j.handBack(working):
		j.fail(working, err)
	}
}

// admit waits until the handler may start. It reports false if the item should be handed back instead.
func (j *job) admit(working context.Context) (leave func(), admitted bool) {
	if j.alone {
		j.cfg.ErrorLog.Printf("coordd: queue %q: ticket %d may have killed earlier workers, so it runs alone", j.list, j.Ticket)
	}
	if j.sole && j.gate.isShared() { // another queue has started meanwhile
		return func() {}, false
	}
	leave, admitted = j.gate.enter(working, j.alone)
	if !admitted {
		return func() {}, false
	}
	if j.alone {
		_, err := await(working, func() (time.Time, error) { return j.confirm(working, j.Ticket, "ALONE") }, nil)
		admitted = err == nil || isRefusal(err)
	}
	if !admitted || working.Err() != nil || j.lease.err() != nil {
		leave()
		return func() {}, false
	}
	if j.cfg.Timeout > 0 {
		return leave, true
	}
	leaveGate := leave
	timer := time.AfterFunc(maxGateTime, leaveGate)
	return func() {
		timer.Stop()
		leaveGate()
	}, true
}

// call returns the handler's result, or ErrTimeLimit.
func (j *job) call(ctx context.Context) error {
	ctx = j.lease.under(ctx)
	var limit <-chan time.Time
	overdue := ErrTimeLimit
	if j.cfg.Timeout > 0 {
		overdue = fmt.Errorf("%w of %v", ErrTimeLimit, j.cfg.Timeout)
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, j.cfg.Timeout, overdue)
		defer cancel()
		limit = time.After(j.cfg.Timeout)
	}
	result := make(chan error, 1)
	go func() { // ends with the handler
		err := errors.New("the handler called runtime.Goexit")
		defer func() {
			if value := recover(); value != nil {
				err = panicError{value, debug.Stack()}
			}
			result <- err
		}()
		err = j.handle(ctx, j.Item)
	}()
	select {
	case err := <-result:
		if context.Cause(ctx) == overdue { // even nil may mean that the handler gave up
			return overdue
		}
		return err
	case <-limit:
		<-ctx.Done() // or cancel could replace the cause
		return overdue
	}
}

// fail reports the handler's error, and has the item retried or dead-lettered.
func (j *job) fail(working context.Context, err error) {
	text := fmt.Sprint(err) // it survives an Error method that panics
	line := fmt.Sprintf("coordd: queue %q: ticket %d, try %d failed: %.4000q", j.list, j.Ticket, j.Tries, text)
	if panicked, ok := err.(panicError); ok {
		line += "\n" + string(panicked.stack)
	}
	j.cfg.ErrorLog.Print(line)
	if j.cfg.OnFailure != nil {
		defer j.callHook(err)
	}

	reason := []any{"ERROR", text[:min(len(text), maxErrorBytes)]}
	plain := j.command("NACK", "DELAY", millis(j.cfg.retryDelay(j.Tries, err)))
	nack := slices.Concat(plain, reason)
	if !j.cfg.RetryFirst {
		nack = append(nack, "BACK")
	}
	if _, ok := errors.AsType[permanentError](err); ok {
		j.end(working, j.cfg.OnFailure == nil, j.command("DEADLETTER", reason...), nack, plain)
	} else {
		j.end(working, j.cfg.OnFailure == nil, nack, plain)
	}
}

// callHook calls OnFailure, and waits for it up to hookWait.
func (j *job) callHook(err error) {
	returned := make(chan struct{})
	go func() { // ends with the hook
		defer close(returned)
		defer func() {
			if value := recover(); value != nil {
				j.cfg.ErrorLog.Printf("coordd: queue %q: OnFailure panicked: %q\n%s", j.list, fmt.Sprint(value), debug.Stack())
			}
		}()
		j.cfg.OnFailure(j.Item, err)
	}()
	select {
	case <-returned:
	case <-time.After(hookWait):
	}
}

func (j *job) command(name string, options ...any) []any {
	return append([]any{name, j.list, j.Ticket}, options...)
}

// handBack returns the item without using up a try. It reports false if the server refuses that.
func (j *job) handBack(working context.Context) bool {
	err := j.settleWithin(working, stopGrace, j.command("NACK", "UNTRIED"), nil)
	if isRefusal(err) {
		return false
	}
	j.finish(err)
	return true
}

// end ends the reservation with the first of some commands that the server accepts. free says that its slot has nothing left to do.
func (j *job) end(working context.Context, free bool, commands ...[]any) {
	j.shared = j.exchange.submit(working, commands[0], free)
	var err error
	first := j.shared
	for _, command := range commands {
		err = j.settleWithin(working, settleGrace, command, first)
		if !isRefusal(err) {
			break
		}
		first = nil
		if command[0] == "DEADLETTER" {
			j.cfg.OnError(fmt.Errorf("ticket %d cannot be dead-lettered, so it is retried: %w", j.Ticket, err))
		}
	}
	j.finish(err)
}

// finish stops the renewals, and reports the error of the last command.
func (j *job) finish(err error) {
	if err != nil {
		j.cfg.OnError(err)
	}
	j.lease.stop(ErrReleased) // a late renewal finds no ticket, so it need not be awaited
}

// settleWithin is settle, but gives up a grace period after the work has stopped.
func (j *job) settleWithin(working context.Context, grace time.Duration, command []any, first *settlement) error {
	ctx, cancel := withGrace(working, grace)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- j.settle(context.WithoutCancel(working), command, first) }() // ends soon after the lease
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return fmt.Errorf("%w: the worker stopped before the %s of ticket %d was confirmed", ErrUnknownOutcome, command[0], j.Ticket)
	}
}

// settle sends a command that ends the reservation. Its lease may be lost by this clock and yet not be
// over, so one attempt is made in any case. first, unless nil, is an attempt that is under way.
func (j *job) settle(ctx context.Context, command []any, first *settlement) error {
	cmd := releaseCmd{db: j.db, args: command, route: routeTo(j.list)}
	if first != nil {
		<-first.done
		released, err := wasHeld(first.result)
		if err == nil {
			return j.lostUnless(released)
		}
		cmd.mayHaveRun = errors.Is(err, ErrUnknownOutcome)
	}
	for {
		released, err := cmd.send(ctx)
		switch {
		case err == nil:
			return j.lostUnless(released)
		case isFinal(err) || j.lease.err() != nil:
			return err
		}
		wait.Sleep(j.lease.ctx, j.cfg.Lease/20)
	}
}

func (j *job) lostUnless(released bool) error {
	if released {
		return nil
	}
	return fmt.Errorf("%w: reservation of an item in %s", ErrLost, j.list)
}
