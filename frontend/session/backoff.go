package session

import (
	"context"
	"slices"
	"time"

	"coordd/commands"
	"coordd/frontend/crossgroup"
	"coordd/frontend/session/internal/failure"
)

// backoff is the wait between the attempts at one command. Together they take one request timeout at most.
type backoff struct {
	since   time.Time // of the first
	repeats int       // attempts that the current slot map has failed
	held    []string  // the commands.HoldNames that it has met in group
	group   int
	place   crossgroup.Place // keeps transactions off them until leave
}

// await prepares another attempt after a group has refused a command or deferred it.
// The router then has the newest layout. leave must follow that attempt.
func (b *backoff) await(x *executor, group int, why *stop) (err error) {
	if b.since.IsZero() {
		b.since = time.Now()
	}
	ctx, cancel := context.WithDeadline(context.Background(), b.since.Add(x.node.RequestTimeout))
	defer cancel()
	switch {
	case why.reason == held:
		name, _ := commands.HeldName(why.reply)
		err = b.awaitKey(ctx, x, group, name)
	case why.reason == spans:
	case why.reason == moved:
		err = b.awaitMap(ctx, x)
	case ctx.Err() != nil:
		err = x.node.Unavailable
	case x.replies.Wait(ctx, largeReply): // it may have been deferred for memory
		x.replies.Release(largeReply)
	}
	x.router.Refresh()
	x.node.PubSub.Flush() // earlier subscriptions reach the new owner first
	return err
}

func (b *backoff) awaitKey(ctx context.Context, x *executor, group int, name string) (err error) {
	if group != b.group {
		b.held, b.group = nil, group
	}
	if !slices.Contains(b.held, name) {
		b.held = append(b.held, name)
	}
	b.leave()
	if b.place, err = x.node.Transactions.Await(ctx, b.since, 1<<group, b.held...); err == nil {
		b.place.LeaveSoon()
	}
	return err
}

// awaitMap waits twice as long after each attempt with the same map: a refusal normally means that a new one is coming.
func (b *backoff) awaitMap(ctx context.Context, x *executor) error {
	stale := x.router.Map
	for range 1 << b.repeats {
		if ctx.Err() != nil || x.router.Cluster.AwaitMap(ctx, stale) != nil {
			return failure.ErrMoving
		}
		if x.router.Cluster.Map() != stale {
			b.repeats = 0
			return nil
		}
	}
	b.repeats++
	return nil
}

func (b *backoff) leave() {
	b.place.Leave()
	b.place = crossgroup.Place{}
}

// reset follows the command's reply.
func (b *backoff) reset() {
	if !b.since.IsZero() {
		b.leave()
		*b = backoff{}
	}
}
