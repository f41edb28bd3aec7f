package changefeed

import (
	"slices"
	"strings"
	"testing"

	"coordd/resp"
)

var synced = []Event{{Kind: "synced"}}

// changes returns the events of a correct server for transactions first to last.
func changes(s *Stream, first, last int64) (events []Event) {
	for n := first; n <= last; n++ {
		for _, e := range diff(s.after(n-1), s.after(n)) {
			e.Revision = 10 * n
			events = append(events, e)
		}
	}
	return events
}

func initial(s *Stream, n int64) []Event { return diff(nil, s.after(n)) }

func edited(events []Event, edit func(*Event)) []Event {
	events = slices.Clone(events)
	for i := range events {
		edit(&events[i])
	}
	return events
}

func without(events []Event, key string) []Event {
	return slices.DeleteFunc(slices.Clone(events), func(e Event) bool { return e.Key == key })
}

// play starts a watcher when 10 transactions are acknowledged. When the replies are
// requested, 12 are acknowledged and 500 sent.
func play(streams []*Stream, scope string, replies ...[]Event) error {
	for _, s := range streams {
		s.Acked.Store(10)
		s.Sent.Store(500)
	}
	w := NewWatcher(streams, scope)
	for _, s := range streams {
		s.Acked.Store(12)
	}
	for _, events := range replies {
		w.BeforeRequest()
		if err := w.Apply(events); err != nil {
			return err
		}
	}
	return nil
}

func TestWatcher(t *testing.T) {
	streams := NewStreams(1, 2)
	s, other := streams[0], streams[1]
	start, next, hash := slices.Concat(initial(s, 10), synced), changes(s, 11, 11), s.Prefix+"hash"
	for name, c := range map[string]struct {
		replies [][]Event
		want    string // part of the error; "" for none
	}{
		"correct":                 {[][]Event{start, next, changes(s, 12, 500), nil}, ""},
		"changes between pages":   {[][]Event{initial(s, 10), nil, next, synced, changes(s, 12, 13)}, ""},
		"changes after synced":    {[][]Event{slices.Concat(start, next), changes(s, 12, 13)}, ""},
		"stale initial state":     {[][]Event{initial(s, 9), synced}, "acknowledged before FROM 0"},
		"incomplete state":        {[][]Event{without(start, hash)}, "differs"},
		"torn state":              {[][]Event{initial(s, 10), without(next, hash), synced}, "differs"},
		"state from the future":   {[][]Event{initial(s, 501), synced}, "never sent"},
		"second marker":           {[][]Event{start, synced}, "second synced"},
		"lost transaction":        {[][]Event{start, changes(s, 12, 12)}, "from transaction 10 to 12"},
		"repeated transaction":    {[][]Event{start, next, next}, "revision 110 follows revision 110"},
		"repeated initial state":  {[][]Event{start, changes(s, 10, 11)}, "from transaction 10 to 10"},
		"repeated event":          {[][]Event{start, slices.Concat(next, next[:1])}, "twice"},
		"lost event":              {[][]Event{start, without(next, hash)}, "differs"},
		"falling revision":        {[][]Event{start, next, edited(changes(s, 12, 12), func(e *Event) { e.Revision = 5 })}, "follows revision"},
		"empty reply when behind": {[][]Event{start, next, nil}, "an empty reply"},
		"other prefix":            {[][]Event{start, changes(other, 11, 11)}, "not watched"},
		"type change without del": {[][]Event{start, edited(next, func(e *Event) { e.Type = "list" })}, "without a del"},
		"spurious expiry":         {[][]Event{start, {{Revision: 110, Kind: "expire", Key: hash}}}, "no write causes"},
	} {
		err := play(streams, s.Prefix, c.replies...)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestScopes(t *testing.T) {
	streams := NewStreams(1, 2)
	a, b := streams[0], streams[1]
	all := [][]Event{initial(a, 10), initial(b, 11), synced, slices.Concat(changes(b, 12, 40), changes(a, 11, 40)), nil}
	if err := play(streams, Prefix, all...); err != nil {
		t.Errorf("streams that are ordered separately: %v", err)
	}
	if play(streams, Prefix, initial(a, 10), synced) == nil {
		t.Error("a missing stream was accepted")
	}
	for _, key := range a.SequenceKeys() {
		var replies [][]Event
		for _, events := range all {
			replies = append(replies, slices.DeleteFunc(slices.Clone(events), func(e Event) bool { return e.Key != key && e.Key != "" }))
		}
		if err := play(streams, key, replies...); err != nil {
			t.Errorf("%s: %v", key, err)
		}
		if play(streams, key, initial(a, 10)) == nil {
			t.Errorf("%s: events of other keys were accepted", key)
		}
	}
}

func TestStreamUsesEveryCommand(t *testing.T) {
	s, used := NewStreams(1, 1)[0], map[string]bool{}
	for n := range int64(500) {
		for _, args := range s.Commands(n + 1) {
			used[args[0]] = true
		}
	}
	for name := range strings.FieldsSeq("SET DEL HSET HDEL SADD SREM ZADD ZREM LOCK UNLOCK") {
		if !used[name] {
			t.Errorf("no transaction has %s", name)
		}
	}
}

func TestParseReply(t *testing.T) {
	event := resp.Array(resp.Int(7), resp.Bulk("set"), resp.Bulk("k"), resp.Null, resp.Bulk("v"), resp.Bulk("string"))
	cursor, events, err := ParseReply(resp.Array(resp.Bulk("c"), resp.Array(event)))
	if want := []Event{{7, "set", "k", "", "v", "string"}}; err != nil || cursor != "c" || !slices.Equal(events, want) {
		t.Errorf("got %q, %+v, %v", cursor, events, err)
	}
	for _, bad := range []resp.Reply{resp.OK, resp.Array(resp.Bulk("c"), resp.Null), resp.Array(resp.Bulk("c"), resp.Array(resp.Array()))} {
		if _, _, err := ParseReply(bad); err == nil {
			t.Errorf("%+v was accepted", bad)
		}
	}
}
