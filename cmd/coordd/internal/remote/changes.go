package remote

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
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

// maxBlock bounds each CHANGES call, so that a frozen node is noticed.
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
// starts again from the current state.
func (f *Feed) Next(ctx context.Context) ([]Event, error) {
	scope := "KEY"
	if f.Prefix {
		scope = "PREFIX"
	}
	block := min(cmp.Or(f.Session.cfg.Timeout, maxBlock), maxBlock)
	for {
		args := []string{"CHANGES", scope, f.Key, "FROM", f.Cursor}
		if f.Cursor != FromNow { // a retry of that one would skip changes, so it must be brief
			args = append(args, "BLOCK", strconv.FormatInt(max(block.Milliseconds(), 1), 10))
		}
		reply, err := f.Session.Retry(ctx, block, func(c *Conn) (resp.Reply, error) { return c.Call(args...) })
		if Code(err) == "COMPACTED" {
			f.Cursor = FromState
			return []Event{{Kind: KindReset}}, nil
		}
		if err != nil {
			return nil, err
		}
		events, ok := parseEvents(reply)
		if !ok {
			return nil, fmt.Errorf("invalid reply to CHANGES: %w", resp.ErrMalformed)
		}
		f.Cursor = reply.Elems[0].Str
		if len(events) > 0 {
			return events, nil
		}
	}
}

func parseEvents(reply resp.Reply) (events []Event, ok bool) {
	if len(reply.Elems) != 2 {
		return nil, false
	}
	text := func(r resp.Reply) *string {
		if r.Kind == resp.NullKind {
			return nil
		}
		return &r.Str
	}
	for _, event := range reply.Elems[1].Elems {
		e := event.Elems
		if len(e) < 6 {
			return nil, false
		}
		events = append(events, Event{e[0].Int, e[1].Str, text(e[2]), text(e[3]), text(e[4]), text(e[5])})
	}
	return events, true
}
