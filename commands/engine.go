package commands

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"coordd/commands/core"
	"coordd/commands/internal/coordination/pick"
	"coordd/commands/internal/coordination/queue"
	"coordd/commands/internal/rollback"
	"coordd/internal/wait"
	"coordd/resp"
	"coordd/store"
	"coordd/store/keyuse"
)

// Databases is the number of databases that clients can select.
const Databases = store.Databases

// Engine is the machine behind the log: the table of commands and a store.
// It is deterministic: the same entries give the same replies and the same
// Hash on every node. It may be used by many goroutines; entries must come
// from one, in the order of the log.
type Engine struct {
	table *Table

	// mu is the only lock over the store: Apply, Freeze and Restore hold it
	// alone, reads share it.
	mu      sync.RWMutex
	store   *store.Store
	applier applier

	journal *rollback.Journal // guarded by mu
	version atomic.Int64      // the store's feature version

	// handing is held while an entry is applied and its effects are handed out; it
	// is taken before mu.
	handing wait.Barrier

	onCommand func(index uint64, i int)                      // see OnCommand
	advance   func(ctx context.Context, logTime int64) error // see OnOverdue; may be nil

	waker  Waker       // nil: nobody ever waits
	outlet Outlet      // nil: nobody looks
	missed func([]any) // nil: nobody looks; see OnMiss
	wanted atomic.Uint32

	watcher Watcher // guarded by mu; may be nil
	views   viewLimits
	writes  recentWrites
}

// NewEngine joins a table and a store; the store must be used through the
// engine from then on.
func NewEngine(t *Table, s *store.Store) *Engine {
	s.OnReturn(queue.OnExpiry)
	s.OnScheduled(queue.PushScheduled)
	s.OnLoss(queue.OnListLost)
	s.OnExpiredMembers(pick.OnExpiry)
	queue.MoveWithLists(s)
	e := &Engine{table: t, store: s, journal: rollback.New(s), views: newViewLimits(), onCommand: func(uint64, int) {}}
	e.applier.Engine, e.journal.EndCommand = e, e.applier.endCommand
	e.storeChanged()
	return e
}

// Apply runs the commands of entry index in order, at log time now (ms since
// 1970), and returns a reply for each in resp.Wire form. The replies share
// one buffer that belongs to the caller. A command of no bytes does
// nothing and is answered with none. A command that does not decode, and a
// handler that panics, take the node down: to go on would be to diverge
// from the others.
func (e *Engine) Apply(index uint64, now int64, cmds [][]byte) [][]byte {
	e.handing.Lock()
	defer e.handing.Unlock()
	replies, done := e.applyJournaled(index, now, cmds)
	e.views.applied.Notify()
	if e.outlet != nil {
		e.outlet(&done)
	}
	return replies
}

// View runs a Read on what has been applied so far; seed feeds the random
// choices of the command. Whether that state is recent enough is the caller's
// concern (a read index). To view a Write is a fault of the program.
func (e *Engine) View(now int64, seed uint64, db int, spec *core.Spec, args []string) resp.Reply {
	reply, _ := new(e.Views(now, db)).runAlone(seed, spec, args, final)
	return reply
}

// Freeze returns a view of the present state that stays as it is while
// further entries are applied; the caller must Release it.
func (e *Engine) Freeze() *store.Frozen {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.store.Freeze()
}

// Restore replaces the state by a snapshot that a Frozen has written. After
// an error the state is what it was. Reads wait meanwhile.
func (e *Engine) Restore(r io.Reader) error {
	e.handing.Lock()
	defer e.handing.Unlock()
	if err := e.restore(r); err != nil {
		return fmt.Errorf("commands: restore: %w", err)
	}
	if e.outlet != nil {
		e.outlet(&Effects{Restored: true})
	}
	return nil
}

func (e *Engine) restore(r io.Reader) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	_, err := e.store.ReadFrom(r)
	e.writes.noteAll()
	e.storeChanged()
	return err
}

// Hash is a digest of the whole state, the same on every node that has
// applied the same entries. It takes time in proportion to the state, but
// holds up neither reads nor entries.
func (e *Engine) Hash() uint64 {
	f := e.Freeze()
	defer f.Release()
	return f.Hash()
}

// NextDeadline is the log time (ms) at which the next key is due, 0 if none
// ever is.
func (e *Engine) NextDeadline() int64 { return e.store.NextDeadline() }

// NextUrgentDeadline is store.Store.NextUrgentDeadline.
func (e *Engine) NextUrgentDeadline() int64 { return e.store.NextUrgentDeadline() }

// AdjustClocks is store.Store.AdjustClocks; it takes effect with the next Apply.
func (e *Engine) AdjustClocks(outage, wallOffset int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.store.AdjustClocks(outage, wallOffset)
	e.storeChanged()
}

// HasLeases reports whether any deadline would be extended by an outage.
func (e *Engine) HasLeases() bool { return e.store.HasLeases() }

// LogTime is the time (ms) of the last entry applied.
func (e *Engine) LogTime() int64 {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return e.store.Time()
}

// Keys counts the keys of a database, and those of them with a deadline.
func (e *Engine) Keys(db int) (keys, expires int) {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return e.store.Keys(db)
}

// KeysWithExpiringMembers is store.Store.KeysWithExpiringMembers.
func (e *Engine) KeysWithExpiringMembers(db int) int {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return e.store.KeysWithExpiringMembers(db)
}

// TotalTTL is store.Store.TotalTTL.
func (e *Engine) TotalTTL(db int, now int64) float64 {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return e.store.TotalTTL(db, now)
}

// Track is store.Store.Track.
func (e *Engine) Track(t keyuse.Tracking) { e.store.Track(t) }

// CacheStats is store.Store.CacheStats.
func (e *Engine) CacheStats() store.CacheStats { return e.store.CacheStats() }

// SetFeatureVersion sets the feature version under which later entries are applied.
func (e *Engine) SetFeatureVersion(v int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.store.SetFeatureVersion(v)
	e.storeChanged()
}

func (e *Engine) featureVersion() int { return int(e.version.Load()) }

// SkipTokens is store.Store.SkipTokens. It bypasses the log, so it is only for the state that
// a new cluster starts from.
func (e *Engine) SkipTokens(last uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.store.SkipTokens(last)
	e.storeChanged()
}
