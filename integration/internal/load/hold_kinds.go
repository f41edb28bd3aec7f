package load

import (
	"context"
	"errors"
	"sync"
	"time"

	"coordd/client"
)

// A claim is one program's request for a hold.
type claim struct {
	db       *client.Client
	key, who string
	ttl      time.Duration // 0 for the client's default
}

// A hold is something that the Go client renews.
type hold struct {
	lost    <-chan struct{} // closed when the program is told so
	release func() error
	removal []string // the operator's command that takes it away; nil if there is none
}

// A holdKind is one way in which programs use the Go client.
type holdKind struct {
	name       string
	defaultTTL time.Duration
	acquire    func(context.Context, claim) (hold, error)
	// succeed returns when a second program has got the hold, or has seen it end.
	succeed func(context.Context, claim) error
	// inspect is a command without its key, whose reply has the holder's name.
	inspect []string
	// rejoins says that the holder registers again after a loss, and learns of it only then.
	rejoins bool
	// attached says that it has no TTL of its own, and ends with a lease in any group.
	attached bool
}

func holdKinds() []holdKind {
	const ttl, reservation = 10 * time.Second, 30 * time.Second
	lockInfo := []string{"LOCKINFO"}
	return []holdKind{
		{name: "lock", defaultTTL: ttl, acquire: acquireLock, succeed: takeOver(acquireLock), inspect: lockInfo},
		{name: "shared lock", defaultTTL: ttl, acquire: acquireShared, succeed: takeOver(acquireLock), inspect: lockInfo},
		{name: "leased lock", defaultTTL: ttl, acquire: acquireLeased, succeed: takeOver(acquireLock), inspect: lockInfo},
		{name: "term", defaultTTL: ttl, acquire: campaign, succeed: takeOver(campaign), inspect: lockInfo},
		{name: "lease", defaultTTL: ttl, acquire: attachKey, succeed: watchUntilGone, inspect: []string{"GET"}, attached: true},
		{name: "reservation", defaultTTL: reservation, acquire: pushAndWork, succeed: takeOver(work), inspect: []string{"RESERVEDSCAN", "0"}},
		{name: "member", defaultTTL: ttl, acquire: register, succeed: viewUntilEmpty, inspect: []string{"SMEMBERS"}, rejoins: true},
	}
}

// takeOver leaves the successor's hold to end with its client.
func takeOver(acquire func(context.Context, claim) (hold, error)) func(context.Context, claim) error {
	return func(ctx context.Context, c claim) error {
		_, err := acquire(ctx, c)
		return err
	}
}

func holdOf(lock *client.Lock, err error) (hold, error) {
	if err != nil {
		return hold{}, err
	}
	return hold{lock.Done(), lock.Unlock, []string{"DEL", lock.Name()}}, nil
}

func acquireLock(ctx context.Context, c claim) (hold, error) {
	return holdOf(client.Acquire(ctx, c.db, c.key, client.LockConfig{TTL: c.ttl, Owner: c.who}))
}

func acquireShared(ctx context.Context, c claim) (hold, error) {
	return holdOf(client.Acquire(ctx, c.db, c.key, client.LockConfig{TTL: c.ttl, Owner: c.who, Shared: true}))
}

func acquireLeased(ctx context.Context, c claim) (hold, error) {
	lease, err := client.Grant(ctx, c.db, client.LeaseConfig{TTL: c.ttl})
	if err != nil {
		return hold{}, err
	}
	return holdOf(client.Acquire(ctx, c.db, c.key, client.LockConfig{Lease: lease, Owner: c.who}))
}

func campaign(ctx context.Context, c claim) (hold, error) {
	return holdOf(client.NewElection(c.db, c.key, client.ElectionConfig{TTL: c.ttl, ID: c.who}).Campaign(ctx))
}

func attachKey(ctx context.Context, c claim) (hold, error) {
	lease, err := client.Grant(ctx, c.db, client.LeaseConfig{TTL: c.ttl})
	if err != nil {
		return hold{}, err
	}
	return hold{lease.Done(), lease.Revoke, []string{"LEASE", "REVOKE", lease.ID()}}, lease.Do(ctx, "SET", c.key, c.who).Err()
}

func watchUntilGone(ctx context.Context, c claim) error {
	exists := false
	for update, err := range client.WatchKey(ctx, c.db, c.key, client.WatchConfig{}) {
		exists = exists && !update.Reset
		for _, event := range update.Events {
			exists = event.Kind == client.EventSet
		}
		if err != nil || !exists {
			return err
		}
	}
	return errors.New("the watch has ended without an error")
}

func pushAndWork(ctx context.Context, c claim) (hold, error) {
	if err := client.NewQueue(c.db, c.key, client.QueueConfig{}).Push(ctx, "job"); err != nil {
		return hold{}, err
	}
	return work(ctx, c)
}

// work returns when a worker's handler has the item. A release stops the worker, which hands the item back.
func work(ctx context.Context, c claim) (hold, error) {
	ctx, stop := context.WithCancel(ctx)
	handling := make(chan context.Context, 1)
	returned := make(chan error, 1)
	queue := client.NewQueue(c.db, c.key, client.QueueConfig{Lease: c.ttl, Worker: c.who})
	go func() { // ends with ctx
		returned <- queue.Work(ctx, 1, func(held context.Context, _ client.Item) error {
			handling <- held
			<-ctx.Done()
			return ctx.Err()
		})
	}()
	release := func() error {
		stop()
		return <-returned
	}
	select {
	case held := <-handling:
		return hold{lost: held.Done(), release: release}, nil
	case err := <-returned:
		stop()
		return hold{}, errors.Join(err, ctx.Err())
	}
}

func register(ctx context.Context, c claim) (hold, error) {
	member, err := client.NewPool(c.db, c.key).Register(ctx, c.who, client.MemberConfig{TTL: c.ttl})
	if err != nil {
		return hold{}, err
	}
	lost := make(chan struct{})
	tell := sync.OnceFunc(func() { close(lost) })
	member.OnError(func(err error) {
		if errors.Is(err, client.ErrLost) {
			tell()
		}
	})
	keep := context.AfterFunc(ctx, func() { _ = member.Leave(ctx) }) // only to end its heartbeats
	release := func() error {
		keep()
		return member.Leave(ctx)
	}
	return hold{lost, release, []string{"SREM", c.key, c.who}}, nil
}

func viewUntilEmpty(ctx context.Context, c claim) error {
	view, err := client.NewPool(c.db, c.key).View(ctx)
	if err != nil {
		return err
	}
	defer view.Close()
	for changed := view.Changed(); len(view.Members()) > 0; changed = view.Changed() {
		select {
		case <-changed:
		case <-view.Done():
			return view.Err()
		}
	}
	return nil
}
