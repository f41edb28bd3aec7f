package client_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

func awaitMembers(t *testing.T, view *client.PoolView, want map[string]float64) {
	t.Helper()
	cluster.Poll(t, within, "the view to follow", func() error {
		if got := view.Members(); !maps.Equal(got, want) {
			return fmt.Errorf("members %v, want %v (error: %v)", got, want, view.Err())
		}
		return nil
	})
}

// watcher reads a watch on demand.
type watcher struct {
	t    *testing.T
	next func() (client.Update, error, bool)
}

func newWatcher(t *testing.T, updates iter.Seq2[client.Update, error]) watcher {
	next, stop := iter.Pull2(updates)
	t.Cleanup(stop)
	return watcher{t, next}
}

func (w watcher) update() client.Update {
	w.t.Helper()
	update, err, _ := w.next()
	if err != nil {
		w.t.Fatal(err)
	}
	return update
}

// expect requires these events next, ignoring revisions, and no reset.
func (w watcher) expect(want ...client.Event) {
	w.t.Helper()
	var got []client.Event
	for len(got) < len(want) {
		update := w.update()
		if update.Reset {
			w.t.Fatalf("unexpected reset: %+v", update)
		}
		for _, e := range update.Events {
			e.Revision = 0
			got = append(got, e)
		}
	}
	if !slices.Equal(got, want) {
		w.t.Fatalf("events %+v, want %+v", got, want)
	}
}

// useDiscovery sets up a lease with attachments, a watch, a view and a transport.
// The function it returns checks that all still work, and revokes the lease.
func useDiscovery(ctx context.Context, t *testing.T, db client.Doer, prefix string) (finish func()) {
	t.Helper()
	key, backend := prefix+":config:a", serve(t, func(http.ResponseWriter, *http.Request) {})
	pool := client.NewPool(db, prefix+":web")
	view := must[*client.PoolView](t)(pool.View(ctx))
	t.Cleanup(view.Close)
	w := newWatcher(t, client.WatchPrefix(ctx, db, prefix+":config:", client.WatchConfig{}))
	if first := w.update(); !first.Reset || len(first.Events) > 0 {
		t.Fatalf("initial state %+v", first)
	}
	lease := must[*client.Lease](t)(client.Grant(ctx, db, client.LeaseConfig{TTL: within, Name: prefix}))
	must[*client.Member](t)(pool.Register(ctx, backend, client.MemberConfig{Lease: lease, Weight: 1.5}))
	lock := must[*client.Lock](t)(client.Acquire(ctx, db, prefix+":lock", client.LockConfig{Lease: lease}))
	must[any](t)(lease.Do(ctx, "SET", key, "1").Result())
	awaitMembers(t, view, map[string]float64{backend: 1.5})
	return func() {
		t.Helper()
		web := &http.Client{Transport: client.NewTransport(pool, client.TransportConfig{Host: "web", Least: true})}
		must[*http.Response](t)(web.Get("http://web/")).Body.Close()
		must[any](t)(lease.Do(ctx, "SET", key, "2").Result())
		if err := errors.Join(lock.Err(), lease.Revoke()); err != nil {
			t.Fatal(prefix, err)
		}
		if err := lock.Err(); err != client.ErrReleased {
			t.Errorf("the lock after Revoke: %v", err)
		}
		w.expect(client.Event{Kind: client.EventSet, Key: key, Type: "string", Value: "1"},
			client.Event{Kind: client.EventSet, Key: key, Type: "string", Value: "2"},
			client.Event{Kind: client.EventExpire, Key: key, Type: "string"})
		awaitMembers(t, view, nil)
	}
}

func TestDiscoveryThroughALeaderKill(t *testing.T) {
	t.Parallel()
	ctx, c := bounded(t), start(t, 3)
	leader := c.Leader(t)
	all := []string{c.Nodes[0].Addr, c.Nodes[1].Addr, c.Nodes[2].Addr}
	var checks []func()
	for _, protocol := range []int{2, 3} {
		for name, db := range map[string]redis.UniversalClient{
			"plain":    redis.NewClient(&redis.Options{Addr: c.Others(leader)[0].Addr, Protocol: protocol}),
			"sentinel": redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: all, Protocol: protocol}),
			"cluster":  redis.NewClusterClient(&redis.ClusterOptions{Addrs: all, Protocol: protocol, ClusterStateReloadInterval: time.Hour}),
		} {
			t.Cleanup(func() { db.Close() })
			checks = append(checks, useDiscovery(ctx, t, db, fmt.Sprint(name, protocol)))
		}
	}
	leader.Kill(t)
	for _, check := range checks {
		check()
	}
}

func TestLeaseAttachments(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	ctx, db := bounded(t), connect(t, start(t, 1).Nodes[0])
	grant := func() *client.Lease {
		lease := must[*client.Lease](t)(client.Grant(ctx, db, client.LeaseConfig{TTL: time.Hour}))
		t.Cleanup(func() { lease.Revoke() })
		return lease
	}
	first, second, pool := grant(), grant(), client.NewPool(db, "web")
	old := must[*client.Member](t)(pool.Register(ctx, "a", client.MemberConfig{Lease: first}))
	held := must[*client.Lock](t)(client.Acquire(ctx, db, "door", client.LockConfig{Lease: first}))
	if _, err := client.TryAcquire(ctx, db, "door", client.LockConfig{Lease: first}); err != client.ErrHeld {
		t.Errorf("a second lock under the same lease: %v", err)
	}
	work := held.Context(ctx)
	revoked := make(chan error)
	go func() { revoked <- db.Do(ctx, "LEASE", "REVOKE", first.ID()).Err() }()
	next := must[*client.Lock](t)(client.Acquire(ctx, db, "door", client.LockConfig{Lease: second}))
	if err := <-revoked; err != nil || next.Token() <= held.Token() {
		t.Fatalf("token %d after %d, %v", next.Token(), held.Token(), err)
	}
	if err := first.Do(ctx, "SET", "k", "v").Err(); !errors.Is(err, client.ErrLost) {
		t.Errorf("Do under a revoked lease: %v", err)
	}
	if ends(t, "the lock's context", work.Done()); context.Cause(work) != client.ErrLost || old.Err() != client.ErrLost {
		t.Errorf("lock: %v, member: %v", context.Cause(work), old.Err())
	}
	successor := must[*client.Member](t)(pool.Register(ctx, "a", client.MemberConfig{Lease: second}))
	if err := old.Leave(ctx); err != nil || !db.SIsMember(ctx, "web", "a").Val() {
		t.Errorf("Leave under a lost lease removed the successor (error: %v)", err)
	}
	if err := errors.Join(successor.Leave(ctx), next.Unlock(), second.Err()); err != nil || db.Exists(ctx, "web", "door").Val() != 0 {
		t.Errorf("Leave and Unlock left something behind (error: %v)", err)
	}
}

func TestLeaseIsRenewedUntilItsClientCloses(t *testing.T) {
	t.Parallel()
	ctx, n := bounded(t), start(t, 1).Nodes[0]
	db, dying := connect(t, n), connect(t, n)
	lease := must[*client.Lease](t)(client.Grant(ctx, dying, client.LeaseConfig{TTL: 3 * time.Second}))
	must[any](t)(lease.Do(ctx, "SET", "owned", "v").Result())
	must[string](t)(db.Set(ctx, "timer", "v", 3500*time.Millisecond).Result())
	cluster.Poll(t, within, "more than a TTL to pass", func() error {
		if db.Exists(ctx, "timer").Val() == 1 {
			return errors.New("not yet")
		}
		return nil
	})
	w := newWatcher(t, client.WatchKey(ctx, db, "owned", client.WatchConfig{}))
	if state := w.update(); len(state.Events) != 1 || lease.Err() != nil {
		t.Fatalf("state %+v, lease %v", state, lease.Err())
	}
	dying.Close()
	w.expect(client.Event{Kind: client.EventExpire, Key: "owned", Type: "string"})
	if err := lease.Err(); err != client.ErrLost {
		t.Errorf("the key has expired, but the lease reports %v", err)
	}
}

func TestWatchResumesOrResets(t *testing.T) {
	t.Parallel()
	ctx, n := bounded(t), start(t, 1).Nodes[0]
	db := connect(t, n)
	watch := func(from string) watcher {
		return newWatcher(t, client.WatchKey(ctx, db, "web", client.WatchConfig{From: from}))
	}
	var members []any
	for i := range 2500 { // several pages
		members = append(members, i)
	}
	must[int64](t)(db.SAdd(ctx, "web", members...).Result())
	cursor := watch(client.FromNow).update().Cursor
	n.Do(t, "SADD", "web", "")
	n.Restart(t)
	n.WaitReady(t)
	watch(cursor).expect(client.Event{Kind: client.EventSet, Key: "web", Type: "set", HasMember: true})

	n.Do(t, "CONFIG", "SET", "changes-retention", "1")
	cluster.Poll(t, within, "the cursor to be compacted", func() error {
		n.Do(t, "SREM", "web", "")
		n.Do(t, "SADD", "web", "")
		if update := watch(cursor).update(); !update.Reset || len(update.Events) != 2501 {
			return fmt.Errorf("reset %v with %d events", update.Reset, len(update.Events))
		}
		return nil
	})
	if _, err, _ := watch("no cursor").next(); !redis.HasErrorPrefix(err, "") {
		t.Errorf("malformed cursor: %v", err)
	}
}
