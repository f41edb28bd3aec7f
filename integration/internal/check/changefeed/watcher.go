package changefeed

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A Watcher rebuilds the state from the replies that follow one FROM 0, and checks it.
// It must not be used after an error.
type Watcher struct {
	scope  string
	views  []*view
	synced bool
}

// A view is what a watcher has received of one stream.
type view struct {
	*Stream
	scope    string
	state    state
	applied  int64 // the transaction that state follows, once synced
	revision int64 // of that transaction; 0 before the first one after the sync
	atStart  int64 // Acked before FROM 0 was sent
	atCall   int64 // Acked before the current request was sent
}

// NewWatcher returns a watcher of scope, which is Prefix, a stream's prefix or one of a
// stream's sequence keys. Call it before sending FROM 0.
func NewWatcher(streams []*Stream, scope string) *Watcher {
	w := &Watcher{scope: scope}
	for _, s := range streams {
		if scope == Prefix || strings.HasPrefix(scope, s.Prefix) {
			w.views = append(w.views, &view{Stream: s, scope: scope, state: state{}, atStart: s.Acked.Load()})
		}
	}
	return w
}

// Synced reports whether the initial state is complete.
func (w *Watcher) Synced() bool { return w.synced }

// BeforeRequest notes which transactions the next reply has to reflect.
func (w *Watcher) BeforeRequest() {
	for _, v := range w.views {
		v.atCall = v.Acked.Load()
	}
}

// Apply checks the events of one reply.
func (w *Watcher) Apply(events []Event) error {
	wasSynced := w.synced
	byView := make([][]Event, len(w.views))
	for _, e := range events {
		i := slices.IndexFunc(w.views, func(v *view) bool { return strings.HasPrefix(e.Key, v.Prefix) })
		switch {
		case e.Kind == "synced" && w.synced:
			return errors.New("a second synced event")
		case e.Kind == "synced":
			w.synced = true
		case i < 0 || !strings.HasPrefix(e.Key, w.scope):
			return fmt.Errorf("%+v is about a key that is not watched", e)
		default:
			byView[i] = append(byView[i], e)
		}
	}
	for i, v := range w.views {
		var err error
		switch {
		case !wasSynced:
			err = v.applyPage(byView[i], w.synced)
		case len(events) == 0 && v.applied < v.atCall:
			err = fmt.Errorf("an empty reply after transaction %d, although %d was acknowledged before the request", v.applied, v.atCall)
		default:
			err = v.applyChanges(byView[i])
		}
		if err != nil {
			return fmt.Errorf("stream %s %w", v.Prefix, err)
		}
	}
	return nil
}

// applyPage applies a page of the initial state. Only the last must leave a state that
// the server had.
func (v *view) applyPage(events []Event, last bool) error {
	for _, e := range events {
		if err := v.state.apply(e); err != nil {
			return err
		}
	}
	if !last {
		return nil
	}
	if v.applied = v.position(v.state); v.applied < v.atStart {
		return fmt.Errorf("synced at transaction %d, although %d was acknowledged before FROM 0", v.applied, v.atStart)
	}
	return v.compare()
}

// applyChanges requires each revision to be the whole of the next transaction.
func (v *view) applyChanges(events []Event) error {
	for len(events) > 0 {
		revision, seen := events[0].Revision, map[Event]bool{}
		if revision <= v.revision {
			return fmt.Errorf("revision %d follows revision %d", revision, v.revision)
		}
		for ; len(events) > 0 && events[0].Revision == revision; events = events[1:] {
			if seen[events[0]] {
				return fmt.Errorf("%+v arrived twice", events[0])
			}
			seen[events[0]] = true
			if err := v.state.apply(events[0]); err != nil {
				return err
			}
		}
		if n := v.position(v.state); n != v.applied+1 {
			return fmt.Errorf("revision %d leads from transaction %d to %d", revision, v.applied, n)
		}
		v.applied, v.revision = v.applied+1, revision
		if err := v.compare(); err != nil {
			return err
		}
	}
	return nil
}

// compare requires the state to be the server's after the applied transaction.
func (v *view) compare() error {
	if v.applied > v.Sent.Load() {
		return fmt.Errorf("transaction %d was never sent", v.applied)
	}
	want := v.after(v.applied)
	maps.DeleteFunc(want, func(key string, _ value) bool { return !strings.HasPrefix(key, v.scope) })
	if !v.state.equal(want) {
		return fmt.Errorf("differs from the server after transaction %d; missing events: %+v", v.applied, diff(v.state, want))
	}
	return nil
}
