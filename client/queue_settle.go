package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"coordd/internal/wait"
)

// settleGrace is how long a worker that is stopping waits for the reply to an ACK or NACK.
const settleGrace = 5 * time.Second

func (j *job) command(name string, options ...any) []any {
	return append([]any{name, j.list, j.Ticket}, options...)
}

// endAlone ends the reservation with a request of its own.
func (j *job) endAlone(working context.Context, grace time.Duration, command []any) {
	j.finish(j.settleWithin(working, grace, command, nil))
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
	j.stopAsking()
}

// settleWithin is settle, but gives up a grace period after the work has stopped.
func (j *job) settleWithin(working context.Context, grace time.Duration, command []any, first *settlement) error {
	ctx, cancel := withGrace(working, grace)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- j.settle(context.WithoutCancel(working), command, first) }() // ends soon after finish
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return fmt.Errorf("%w: the worker stopped before the %s of ticket %d was confirmed", ErrUnknownOutcome, command[0], j.Ticket)
	}
}

// settle sends a command that ends the reservation, until a server answers. Its lease may be lost by this
// clock and yet not be over. first, unless nil, is an attempt that is under way.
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
	for reported := false; ; {
		released, err := cmd.send(ctx)
		switch {
		case err == nil:
			return j.lostUnless(released)
		case isFinal(err) || j.lease.outlast.Err() != nil:
			return err
		case !reported && j.lease.err() != nil:
			reported = true
			j.cfg.OnError(fmt.Errorf("the %s of ticket %d is sent until a node answers: %w", command[0], j.Ticket, err))
		}
		wait.Sleep(j.lease.outlast, j.cfg.Lease/20)
	}
}

func (j *job) lostUnless(released bool) error {
	if released {
		return nil
	}
	return fmt.Errorf("%w: reservation of an item in %s", ErrLost, j.list)
}
