package queue

import (
	"cmp"
	"strings"

	"coordd/commands/core"
	"coordd/commands/glob"
	"coordd/commands/internal/coordination/listing"
	"coordd/commands/internal/coordination/records"
	"coordd/store"
)

// Totals are sums of what QUEUEINFO reports.
type Totals struct {
	Queues, Ready, Reserved, Delayed, Dead, Scheduled int
	// WithoutWorkers counts the queues that are not paused, have ready items and no reserved ones, and from which
	// no worker has asked for some time.
	WithoutWorkers int
	// ReadyAge is the longest time in ms that an item of a queue which is not paused has been ready, as far as known.
	ReadyAge int64
}

// workerTimeout is the ms without a RESERVE after which a queue's workers count as gone.
const workerTimeout = 5 * 60_000

// Summary describes one queue.
type Summary struct {
	Totals
	DB             int
	Name           string
	Idle           int64 // ms since a worker last asked, or -1
	LastDeadLetter int64 // Unix ms, or 0
	Paused         bool
	// Finished, Failed and DeadLettered count deliveries while the queue has been listed, from feature version 8.
	Finished, Failed, DeadLettered uint64
}

// Summarize visits those queues on a page of the registry that match a pattern.
func Summarize(tx *store.Tx, pattern string, cursor uint64, count int, visit func(Summary)) (next uint64) {
	names, _ := tx.Reserved().Hash(registryKey)
	return names.Scan(cursor, count, func(list, text string) {
		if matcher := glob.NewMatcher(tx, pattern); !matcher.Fits(list) {
			return
		}
		r := parseRegistration(text)
		s := Summary{DB: tx.DB(), Name: list, Idle: r.idle(tx), Paused: r.paused, Finished: r.finished, Failed: r.failed, DeadLettered: r.deadLettered}
		s.add(tx, list)
		deadKey, _ := core.DeadLetterKey(list)
		if log := records.OfElements(tx, deadKey); log.Len() > 0 {
			s.LastDeadLetter = log.At(0).Time
		}
		visit(s)
	})
}

// AddRegistered adds a page of the queue registry.
func (t *Totals) AddRegistered(tx *store.Tx, cursor uint64, count int) (next uint64) {
	names, _ := tx.Reserved().Hash(registryKey)
	return names.Scan(cursor, count, func(list, _ string) { t.add(tx, list) })
}

// AddUnregistered adds a page of the queues whose reservations were made at feature
// version 1, which has no registry.
func (t *Totals) AddUnregistered(tx *store.Tx, cursor uint64, count int) (next uint64) {
	names, _ := tx.Reserved().Hash(registryKey)
	return tx.Reserved().Scan(cursor, count, func(key string, _ store.Type) {
		list, ok := strings.CutPrefix(key, itemsPrefix)
		if _, registered := names.Get(list); ok && !registered {
			t.add(tx, list)
		}
	})
}

func (t *Totals) add(tx *store.Tx, list string) {
	items, _ := tx.Reserved().Hash(itemsPrefix + list)
	delayed := len(delayedIn(items))
	deadKey, _ := core.DeadLetterKey(list)
	ready, _ := tx.List(list) // nil if the key has another type
	dead, _ := tx.List(deadKey)
	t.Queues++
	t.Ready += ready.Len()
	t.Reserved += items.Len() - delayed
	t.Delayed += delayed
	t.Dead += dead.Len()
	t.Scheduled += scheduledIn(tx, list).Len()
	r, _ := registrationOf(tx, list)
	if !r.paused {
		t.ReadyAge = max(t.ReadyAge, readyAge(tx, ready))
	}
	awaitsWorker := ready.Len() > 0 && items.Len() == delayed && !r.paused
	if awaitsWorker && listing.Age(tx, cmp.Or(r.asked, r.first)) > workerTimeout {
		t.WithoutWorkers++
	}
}
