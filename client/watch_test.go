package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/internal/testing/short"
)

const errCompacted = errorReply("COMPACTED the cursor is too old")

var syncedEvent = []any{int64(1), "synced", nil, nil, nil, nil}

func memberEvent(kind, member string) []any {
	return []any{int64(1), kind, "web", member, nil, "set"}
}

func page(cursor string, events ...any) []any { return []any{cursor, events} }

// replay answers with the replies sent on a channel. An error fails the request.
func replay(t *testing.T, replies <-chan any) *script {
	return play(func(_ int, request string) (any, error) {
		if request == "PICKINFO web MARKED" {
			return []any{}, nil
		}
		select {
		case reply := <-replies:
			if err, ok := reply.(error); ok {
				return nil, err
			}
			return reply, nil
		case <-t.Context().Done():
			return nil, io.EOF
		}
	})
}

func queued(replies ...any) chan any {
	c := make(chan any, len(replies))
	for _, reply := range replies {
		c <- reply
	}
	return c
}

func TestWatchRequestsAndUpdates(t *testing.T) {
	short.Keep(t)
	a, b, denied := memberEvent("set", "a"), memberEvent("set", "b"), errorReply("NOPERM denied")
	for name, c := range map[string]struct {
		from     string
		replies  []any
		requests string // what follows FROM in each
		updates  string
	}{
		"state pages are one update": {"",
			[]any{page("p1", a), page("p2"), io.EOF, page("c1", b, syncedEvent), page("c2", memberEvent("expire", "a")), denied},
			"0, p1, p2, p2, c1 BLOCK 1500, c2 BLOCK 1500", "reset set:a set:b @c1, expire:a @c2, NOPERM denied"},
		"temporary errors keep the cursor": {FromNow,
			[]any{page("c1"), io.EOF, errorReply("CLUSTERDOWN no leader"), errorReply("UNBLOCKED node ends"), page("c2", a), denied},
			"$, c1 BLOCK 1500, c1, c1, c1, c2 BLOCK 1500", "@c1, set:a @c2, NOPERM denied"},
		"compaction drops a partial state": {"old",
			[]any{errCompacted, page("p1", a), errCompacted, page("c1", b, syncedEvent), denied},
			"old, 0, p1, 0, c1 BLOCK 1500", "reset set:b @c1, NOPERM denied"},
		"malformed reply": {"", []any{"OK"}, "0", "client: reply has 0 elements, expected 2 (CHANGES)"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := replay(t, queued(c.replies...))
				var updates []string
				for update, err := range WatchKey(t.Context(), s, "web", WatchConfig{From: c.from}) {
					updates = append(updates, describe(update, err))
				}
				if got := strings.Join(updates, ", "); got != c.updates {
					t.Errorf("updates %q, want %q", got, c.updates)
				}
				if got := strings.ReplaceAll(strings.Join(s.asked(), ", "), "CHANGES KEY web FROM ", ""); got != c.requests {
					t.Errorf("requests %q, want %q", got, c.requests)
				}
			})
		})
	}
}

func describe(u Update, err error) (text string) {
	if err != nil {
		return err.Error()
	}
	if u.Reset {
		text = "reset "
	}
	for _, e := range u.Events {
		text += fmt.Sprintf("%s:%s ", e.Kind, e.Member)
	}
	return text + "@" + u.Cursor
}

func TestWatchEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		var errs []error
		for _, err := range WatchPrefix(ctx, replay(t, nil), "", WatchConfig{}) {
			errs = append(errs, err)
		}
		if !slices.Equal(errs, []error{context.DeadlineExceeded}) || time.Since(began) != time.Second {
			t.Errorf("%v after %v", errs, time.Since(began))
		}
	})
}

func TestPoolViewIsNeverHalfLoaded(t *testing.T) {
	short.Keep(t)
	synctest.Test(t, func(t *testing.T) {
		replies := queued(page("p1", memberEvent("set", "a")), page("c1", memberEvent("set", "b"), syncedEvent))
		view, err := NewPool(replay(t, replies), "web").View(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer view.Close()
		for i, step := range []struct {
			reply           any
			members         []string
			changed, failed bool
		}{
			{page("c2"), []string{"a", "b"}, false, false},
			{errCompacted, []string{"a", "b"}, false, true},
			{page("p1", memberEvent("set", "")), []string{"a", "b"}, false, true},
			{page("c3", memberEvent("set", "b"), syncedEvent), []string{"", "b"}, true, false},
			{page("c4", memberEvent("del", "")), []string{"b"}, true, false},
			{page("c5", []any{int64(1), "del", "web", nil, nil, "set"}, []any{int64(1), "set", "web", nil, "v", "string"}), nil, true, true},
			{page("c6", []any{int64(1), "del", "web", nil, nil, "string"}, memberEvent("set", "c")), []string{"c"}, true, false},
			{errorReply("NOPERM denied"), []string{"c"}, false, true},
		} {
			before := view.Changed()
			replies <- step.reply
			time.Sleep(time.Second)
			members, changed := slices.Sorted(maps.Keys(view.Members())), isClosed(before)
			if !slices.Equal(members, step.members) || changed != step.changed || (view.Err() != nil) != step.failed {
				t.Errorf("step %d: members %q, changed %v, error %v", i, members, changed, view.Err())
			}
		}
		if !isClosed(view.Done()) {
			t.Error("the view runs on after a refusal")
		}
	})
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestPoolViewReportsWhyItCannotLoad(t *testing.T) {
	short.Keep(t)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := NewPool(replay(t, queued(io.EOF)), "web").View(ctx); !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, io.EOF) {
			t.Errorf("unreachable: %v", err)
		}
		list := queued(page("c1", []any{int64(1), "changed", "web", nil, nil, "list"}, syncedEvent))
		if _, err := NewPool(replay(t, list), "web").View(t.Context()); err == nil || !strings.Contains(err.Error(), `"web" is a list`) {
			t.Errorf("wrong type: %v", err)
		}
	})
}
