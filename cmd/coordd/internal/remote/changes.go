package remote

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"coordd/resp"
)

// The cursors that CHANGES accepts besides those it returned.
const (
	FromState = "0" // the current state, then changes
	FromNow   = "$"
)

// The kinds of Event that callers act on.
const (
	KindSet    = "set"
	KindSynced = "synced"
	// KindReset does not come from the server. It means that changes were missed, and that
	// the whole state follows.
	KindReset = "reset"
)

// maxBlock bounds each CHANGES call, so that a lost reply is noticed.
const maxBlock = 5 * time.Second

// Event is one change. Parts that do not apply are nil.
type Event struct {
	Revision                 int64
	Kind                     string
	Key, Member, Value, Type *string
}

// Feed reads the changes to a key, or to all keys with a prefix.
type Feed struct {
	Session *Session
	Key     string
	Prefix  bool
	Cursor  string // where the next call of Next continues
}

// Next waits for the next events. If the cursor is too old it returns one of KindReset and
// starts again from the current state. Only closing the session interrupts a request.
func (f *Feed) Next(ctx context.Context) ([]Event, error) {
	scope := "KEY"
	if f.Prefix {
		scope = "PREFIX"
	}
	block := min(cmp.Or(f.Session.Options().ReadTimeout/2, maxBlock), maxBlock)
	for {
		args := []any{"CHANGES", scope, f.Key, "FROM", f.Cursor}
		if f.Cursor != FromNow { // a retry of that one would skip changes, so it must be brief
			args = append(args, "BLOCK", max(block.Milliseconds(), 1))
		}
		var reply []any
		err := f.Session.Retry(ctx, func() (err error) {
			reply, err = f.Session.Do(ctx, args...).Slice()
			return err
		})
		if Code(err) == "COMPACTED" {
			f.Cursor = FromState
			return []Event{{Kind: KindReset}}, nil
		}
		if err != nil {
			return nil, err
		}
		cursor, events, ok := parseEvents(reply)
		if !ok {
			return nil, fmt.Errorf("invalid reply to CHANGES: %w", resp.ErrMalformed)
		}
		f.Cursor = cursor
		if len(events) > 0 {
			return events, nil
		}
	}
}

func parseEvents(reply []any) (cursor string, events []Event, ok bool) {
	if len(reply) != 2 {
		return "", nil, false
	}
	text := func(v any) *string {
		if s, ok := v.(string); ok {
			return &s
		}
		return nil
	}
	list, _ := reply[1].([]any)
	for _, event := range list {
		e, _ := event.([]any)
		if len(e) < 6 {
			return "", nil, false
		}
		revision, _ := e[0].(int64)
		kind, _ := e[1].(string)
		events = append(events, Event{revision, kind, text(e[2]), text(e[3]), text(e[4]), text(e[5])})
	}
	cursor, ok = reply[0].(string)
	return cursor, events, ok
}
