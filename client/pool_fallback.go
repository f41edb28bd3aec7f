package client

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	// fallbackAfter is how long a pick waits for the cluster. It outlasts most failovers.
	fallbackAfter = time.Second
	// probePause follows a pick that has not ended an outage.
	probePause = 250 * time.Millisecond

	minRefresh       = 500 * time.Millisecond
	refreshPerMember = time.Millisecond
	idleRefreshRatio = 10             // an unused pool is read ten times less often than it has been unused
	forgetAfter      = 24 * time.Hour // without a pick
)

// fallbacks is global because programs make a Pool or Transport wherever they need one.
var fallbacks registry[fallbackKey, *poolFallback]

type fallbackKey struct {
	client any
	pool   string
}

// poolFallback picks from one pool of one client while the cluster does not answer. It has no goroutine while it waits.
type poolFallback struct {
	pool *Pool

	mu       sync.Mutex // guards all below
	members  localMembers
	timer    *time.Timer // of the next refresh; nil before the first pick
	idleWait bool        // the timer was set for an unused pool
	forget   func()      // leaves fallbacks
	lastPick time.Time
	outage   error // why picks are local, or nil
}

// fallbackOf returns the fallback of a pool that is being picked from, and keeps its members current.
func fallbackOf(p *Pool) *poolFallback {
	key := fallbackKey{p.db, p.name}
	if !reflect.ValueOf(p.db).Comparable() {
		key.client = p
	}
	f, release := fallbacks.use(key, func() *poolFallback { return &poolFallback{pool: p} })
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lastPick = time.Now()
	if f.timer == nil {
		f.forget = release
		f.timer = time.AfterFunc(0, f.refresh)
		return f
	}
	release()
	if f.idleWait && f.timer.Stop() {
		f.timer.Reset(0)
	}
	return f
}

// refresh reads the members, and schedules the next read.
func (f *poolFallback) refresh() {
	ctx, cancel := context.WithTimeout(context.Background(), poolTimeout)
	defer cancel()
	info, err := f.pool.info(ctx)
	f.mu.Lock()
	defer f.mu.Unlock()
	idle := time.Since(f.lastPick)
	if errors.Is(err, redis.ErrClosed) || idle > forgetAfter {
		f.timer = nil
		f.forget()
		return
	}
	if !isUnavailable(err) {
		f.members.replace(info)
	}
	pause := max(minRefresh, time.Duration(len(info))*refreshPerMember)
	if isDenied(err) {
		pause = refusalTime
	}
	f.idleWait = idle/idleRefreshRatio > pause
	f.timer.Reset(max(pause, idle/idleRefreshRatio))
}

func isUnavailable(err error) bool { return isTemporary(err) || isPressure(err) }

// pick asks the cluster, or chooses by itself. While it knows no members, it leaves the pick to plain.
func (f *poolFallback) pick(ctx context.Context, p *Pool, r pickRequest, plain func(context.Context, pickRequest) (*Load, error)) (*Load, error) {
	f.mu.Lock()
	known, outage := len(f.members.all) > 0, f.outage
	f.mu.Unlock()
	switch {
	case !known || ctx.Err() != nil:
		return plain(ctx, r)
	case outage != nil:
		return f.choose(p, r, outage)
	}
	// The request outlives a caller with a shorter deadline, or the outage would never be noticed.
	return await(ctx, func() (*Load, error) {
		asking, cancel := context.WithTimeoutCause(context.WithoutCancel(ctx), fallbackAfter, errNoAnswer)
		defer cancel()
		load, err := p.askRepeatedly(asking, r)
		if !isUnavailable(err) {
			return load, err
		}
		if f.setOutage(err) {
			(*p.onOutage)(fmt.Errorf("coordd: pool %q is balanced over the members last seen until the cluster answers: %w", p.name, err))
			go f.probe(p, pickRequest{subject: r.subject, least: r.least})
		}
		return f.choose(p, r, err)
	}, (*Load).discard)
}

var errNoAnswer = errors.New("no node answered within a second")

// setOutage reports whether the outage is new.
func (f *poolFallback) setOutage(err error) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	isNew := f.outage == nil
	f.outage = err
	return isNew
}

func (f *poolFallback) choose(p *Pool, r pickRequest, outage error) (*Load, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	member, ok := f.members.choose(r)
	if !ok {
		return nil, errors.Join(ErrNoMember, outage)
	}
	return &Load{Member: member, pool: p}, nil
}

// probe repeats the pick that has begun an outage, and ends the outage when that is answered. A read would not
// show that writes work again. It also returns when the client is closed or the pool is forgotten.
func (f *poolFallback) probe(p *Pool, r pickRequest) {
	load, err := p.askRepeatedly(context.Background(), r)
	for isUnavailable(err) && !f.isForgotten() {
		time.Sleep(probePause)
		load, err = p.askRepeatedly(context.Background(), r)
	}
	f.setOutage(nil)
	if !isUnavailable(err) && !errors.Is(err, redis.ErrClosed) {
		(*p.onOutage)(fmt.Errorf("%w: the cluster answers picks from pool %q again", ErrFallbackEnded, p.name))
	}
	if err == nil {
		load.discard()
	}
}

func (f *poolFallback) isForgotten() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.timer == nil
}

// markDown keeps a member from being chosen for d, and reports whether there is an outage.
func (f *poolFallback) markDown(member string, d time.Duration) (outage bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.members.markDown(member, d)
	return f.outage != nil
}
