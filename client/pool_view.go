package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// PoolView is a local copy of a pool's members that follows the server. It always
// shows a state that the pool has had: during an outage or a reload it keeps the
// last one. It includes members that are marked down; Health tells them apart.
type PoolView struct {
	pool *Pool
	stop context.CancelFunc
	done chan struct{}
	// refused is when the user was last denied the marks, which fills the ACL log. Only follow uses it.
	refused time.Time

	mu      sync.Mutex // guards the fields below
	members map[string]float64
	marked  map[string]marking // by member
	changed chan struct{}      // closed and replaced when members or marked changes
	typeErr error              // set while the key is not a pool
	err     error              // of the last request
}

// marking is what CHANGES does not report of a member.
type marking struct {
	state string
	down  bool // a drain hides that in state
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
			marked, err := v.readMarks(ctx)
			v.apply(update, marked, err)
		} else {
			v.setErr(err)
		}
		endLoading(cmp.Or(err, v.typeErr)) // only this goroutine writes typeErr
	}
}

// readMarks returns the members that are marked down or have a drain, or the earlier ones after a temporary
// error. It follows each update, so that a drained member never appears with its weight.
func (v *PoolView) readMarks(ctx context.Context) (map[string]marking, error) {
	if time.Since(v.refused) < refusalTime {
		return nil, nil
	}
	send := func(db Doer) *redis.Cmd { return doSingle(ctx, db, false, []any{"PICKINFO", v.pool.name, "MARKED"}) }
	reply, err := await(ctx, func() (any, error) { return withStandby(ctx, v.pool.db, 0, send).Result() }, nil) // like the watch
	if isTemporary(err) || isPressure(err) {
		return v.marked, err // only this goroutine writes it
	}
	if isDenied(err) {
		v.refused = time.Now()
	}
	marked := map[string]marking{}
	for member, info := range fields(reply) {
		info := fields(info)
		state, _ := info["state"].(string)
		upIn, _ := info["up-in"].(int64)
		marked[member] = marking{state: state, down: upIn != 0}
	}
	return marked, nil
}

func (v *PoolView) setErr(err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.err = err
}

func (v *PoolView) apply(update Update, marked map[string]marking, marksErr error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.err = marksErr
	remarked := !maps.Equal(marked, v.marked)
	v.marked = marked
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
		case e.Type == "set" || e.Type == "zset": // in a set, only a drained member has a value
			v.members[e.Member], _ = strconv.ParseFloat(cmp.Or(e.Value, "1"), 64) // the server sends only valid scores
		default:
			v.typeErr = fmt.Errorf("client: pool %q is a %s, not a set or sorted set", v.pool.name, e.Type)
		}
	}
	if update.Reset || len(update.Events) > 0 || remarked {
		close(v.changed)
		v.changed = make(chan struct{})
	}
}

// Members returns a copy of the members with their weights, which are 1 in a set. A drained
// member has weight 0.
func (v *PoolView) Members() map[string]float64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	members := maps.Clone(v.members)
	for member, mark := range v.marked {
		if _, present := members[member]; present && mark.state == stateDrained {
			members[member] = 0
		}
	}
	return members
}

// States returns the state of each member as PICKINFO reports it: "up", "down" or "drained". A mark
// of PICKMARK shows within 3 s. Marks need permission for PICKINFO; drains show without it.
func (v *PoolView) States() map[string]string {
	v.mu.Lock()
	defer v.mu.Unlock()
	states := make(map[string]string, len(v.members))
	for member, weight := range v.members {
		state := stateDrained
		if weight > 0 {
			state = stateUp
		}
		states[member] = cmp.Or(v.marked[member].state, state)
	}
	return states
}

// Health returns "down" for each member that is marked down, and "up" for the others. Unlike in
// States, a drain does not hide a mark. Without permission for PICKINFO, all members are up.
func (v *PoolView) Health() map[string]string {
	v.mu.Lock()
	defer v.mu.Unlock()
	health := make(map[string]string, len(v.members))
	for member := range v.members {
		health[member] = stateUp
		if v.marked[member].down {
			health[member] = stateDown
		}
	}
	return health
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
