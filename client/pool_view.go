package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"sync"
)

// PoolView is a local copy of a pool's members that follows the server. It always
// shows a state that the pool has had: during an outage or a reload it keeps the
// last one. It includes members that are marked down.
type PoolView struct {
	pool *Pool
	stop context.CancelFunc
	done chan struct{}

	mu      sync.Mutex // guards the fields below
	members map[string]float64
	changed chan struct{} // closed and replaced when members changes
	typeErr error         // set while the key is not a pool
	err     error         // of the last request
}

// View loads the pool and keeps the copy current until Close. It retries until the
// pool is loaded or ctx ends; ctx has no effect after that. A pool that does not
// exist is empty. A view occupies one connection.
func (p *Pool) View(ctx context.Context) (*PoolView, error) {
	watching, stop := context.WithCancel(context.WithoutCancel(ctx))
	v := &PoolView{pool: p, stop: stop, done: make(chan struct{}), members: map[string]float64{}, changed: make(chan struct{})}
	loaded := make(chan error, 1)
	go v.follow(watching, loaded)
	var err error
	select {
	case err = <-loaded:
	case <-ctx.Done():
		err = errors.Join(context.Cause(ctx), v.Err())
	}
	if err != nil {
		v.Close()
		return nil, err
	}
	return v, nil
}

// follow applies updates until ctx ends or the watch fails for good. It sends the
// outcome of the first one to loaded.
func (v *PoolView) follow(ctx context.Context, loaded chan<- error) {
	defer close(v.done)
	endLoading := func(err error) {
		if loaded != nil {
			loaded <- err
			loaded = nil
		}
	}
	onError := func(err error) {
		v.setErr(err)
		if isPressure(err) { // the caller has no view yet that could report it
			endLoading(err)
		}
	}
	for update, err := range WatchKey(ctx, v.pool.db, v.pool.name, WatchConfig{OnError: onError}) {
		if err == nil {
			v.apply(update)
		} else {
			v.setErr(err)
		}
		endLoading(cmp.Or(err, v.typeErr)) // only this goroutine writes typeErr
	}
}

func (v *PoolView) setErr(err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.err = err
}

func (v *PoolView) apply(update Update) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.err = nil
	if update.Reset {
		clear(v.members)
		v.typeErr = nil
	}
	for _, e := range update.Events {
		removed := e.Kind == EventDel || e.Kind == EventExpire
		switch {
		case removed && e.HasMember:
			delete(v.members, e.Member)
		case removed:
			clear(v.members)
			v.typeErr = nil
		case e.Type == "set":
			v.members[e.Member] = 1
		case e.Type == "zset":
			v.members[e.Member], _ = strconv.ParseFloat(e.Value, 64) // the server sends only valid scores
		default:
			v.typeErr = fmt.Errorf("client: pool %q is a %s, not a set or sorted set", v.pool.name, e.Type)
		}
	}
	if update.Reset || len(update.Events) > 0 {
		close(v.changed)
		v.changed = make(chan struct{})
	}
}

// Members returns a copy of the members with their weights, which are 1 in a set.
func (v *PoolView) Members() map[string]float64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	return maps.Clone(v.members)
}

// Changed returns a channel that is closed at the next change or reload. Call it
// before Members, so that no change falls between the two.
func (v *PoolView) Changed() <-chan struct{} {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.changed
}

// Err returns nil if the last request succeeded. Otherwise Members may be out of
// date, and the view keeps retrying unless Done is closed. Err also reports a key
// that holds another type, for which Members is empty.
func (v *PoolView) Err() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	return cmp.Or(v.err, v.typeErr)
}

// Done is closed when the view has stopped for good: after Close, or because the
// connection was closed or the server refused the watch. Err gives the reason.
func (v *PoolView) Done() <-chan struct{} { return v.done }

// Close stops the view. Members keeps returning the last state.
func (v *PoolView) Close() {
	v.stop()
	<-v.done
}
