package client

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"time"

	"github.com/redis/go-redis/v9"
)

// FromNow is the WatchConfig.From that skips the current state.
const FromNow = "$"

// fromState is the cursor that returns the current state first.
const fromState = "0"

// WatchConfig configures WatchKey and WatchPrefix. The zero value is valid.
type WatchConfig struct {
	// From is FromNow, or the Cursor of an earlier watch of the same key or prefix.
	// Empty starts with the current state.
	From string
	// OnError, if set, is called with each error after which the watch retries. It
	// runs on the goroutine that iterates.
	OnError func(error)
}

// Update is a batch of events. After applying all of them in order, the caller has
// a state that the server had (in each Raft group).
type Update struct {
	// Reset tells the caller to discard its state: Events builds the whole current
	// state from nothing. It is set at the start unless WatchConfig.From is given,
	// and whenever the server no longer has the changes since the last update.
	Reset bool
	// Events is empty if only the cursor has advanced.
	Events []Event
	// Cursor resumes the watch after this update.
	Cursor string
}

// EventKind says what happened in an Event.
type EventKind string

// The kinds of event.
const (
	EventSet     EventKind = "set"     // a string was written, or a member added or changed
	EventDel     EventKind = "del"     // the key or a member was removed
	EventExpire  EventKind = "expire"  // like EventDel, but by a TTL or the end of a lease
	EventChanged EventKind = "changed" // a list or stream was changed

	eventSynced EventKind = "synced" // ends the initial state; not passed on
)

// Event is one change to a key.
type Event struct {
	Revision  int64 // shared by the events of one command, transaction or script
	Kind      EventKind
	Key       string
	Type      string // string, hash, set, zset, lock, list or stream
	HasMember bool   // false if the event is about the whole key
	Member    string // the set member, hash field or lock owner
	Value     string // of an EventSet: the string, field value, score or lock token
}

// WatchKey returns an iterator over the changes to a key, each once and in order.
// It resumes from its cursor after a lost connection or a failover, and reloads the
// state (see Update.Reset) if it has fallen too far behind. The iteration ends with
// an error as soon as ctx ends, db is closed or the server refuses the request for
// another reason than OOM, DISKFULL or BUSY.
//
// A watch occupies one connection of db while it waits.
func WatchKey(ctx context.Context, db Doer, key string, cfg WatchConfig) iter.Seq2[Update, error] {
	return watch{db, "KEY", key, cfg}.updates(ctx)
}

// WatchPrefix is WatchKey for all keys that start with prefix. With several Raft
// groups, events are ordered only within each group, but a transaction is never split.
func WatchPrefix(ctx context.Context, db Doer, prefix string, cfg WatchConfig) iter.Seq2[Update, error] {
	return watch{db, "PREFIX", prefix, cfg}.updates(ctx)
}

type watch struct {
	db    Doer
	scope string // KEY or PREFIX
	name  string
	cfg   WatchConfig
}

func (w watch) updates(ctx context.Context) iter.Seq2[Update, error] {
	return func(yield func(Update, error) bool) {
		from := cmp.Or(w.cfg.From, fromState)
		// The first request does not block: if it did and then failed, a second
		// FromNow would skip the changes in between.
		for block := false; ; block = true {
			update, err := w.next(ctx, from, block)
			if !yield(update, err) || err != nil {
				return
			}
			from = update.Cursor
		}
	}
}

// next returns the update after cursor. It collects all pages of a state into one.
func (w watch) next(ctx context.Context, cursor string, block bool) (Update, error) {
	update := Update{Cursor: cursor, Reset: cursor == fromState}
	for failures := 0; ; {
		reply, err := w.request(ctx, update.Cursor, block)
		block = false // a recovery is reported at once
		switch {
		case ctx.Err() != nil:
			return Update{}, context.Cause(ctx)
		case err == nil:
			synced, err := update.add(reply)
			if err != nil {
				return Update{}, err
			}
			if synced || !update.Reset {
				return update, nil
			}
			continue
		case redis.HasErrorPrefix(err, "COMPACTED"):
			update = Update{Cursor: fromState, Reset: true}
		case !isTemporary(err) && !isPressure(err):
			return Update{}, err
		}
		if w.cfg.OnError != nil {
			w.cfg.OnError(err)
		}
		backoff.Wait(ctx, failures)
		failures++
	}
}

func (w watch) request(ctx context.Context, cursor string, block bool) (any, error) {
	args := []any{"CHANGES", w.scope, w.name, "FROM", cursor}
	var wait time.Duration
	if block {
		wait = waitOf(w.db)
		args = append(args, "BLOCK", millis(wait))
	}
	defer findLeader(w.db, wait)()
	// The caller retries. go-redis would wait for a frozen node a second time.
	send := func(db Doer) *redis.Cmd {
		if err := checkServer(ctx, db); err != nil {
			return failedCmd(ctx, args, err)
		}
		return doSingle(ctx, db, false, args)
	}
	return await(ctx, func() (any, error) { return withStandby(ctx, w.db, wait, send).Result() }, nil)
}

// add appends a CHANGES reply to u, and reports whether it ends the initial state.
func (u *Update) add(reply any) (synced bool, err error) {
	var events []any
	parts, _ := reply.([]any)
	if err := scan(parts, &u.Cursor, &events); err != nil {
		return false, fmt.Errorf("%w (CHANGES)", err)
	}
	for _, raw := range events {
		event, err := parseEvent(raw)
		if err != nil {
			return false, fmt.Errorf("%w (an event of CHANGES)", err)
		}
		if event.Kind == eventSynced {
			synced = true
		} else {
			u.Events = append(u.Events, event)
		}
	}
	return synced, nil
}

func parseEvent(raw any) (e Event, err error) {
	var key, member, value, keyType any // each may be null
	parts, _ := raw.([]any)
	err = scan(parts, &e.Revision, (*string)(&e.Kind), &key, &member, &value, &keyType)
	e.Key, _ = key.(string)
	e.Member, e.HasMember = member.(string)
	e.Value, _ = value.(string)
	e.Type, _ = keyType.(string)
	return e, err
}
