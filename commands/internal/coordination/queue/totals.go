package queue

import (
	"strings"

	"coordd/commands/internal/core"
	"coordd/store"
)

// Totals are sums of what QUEUEINFO reports.
type Totals struct{ Queues, Ready, Reserved, Delayed, Dead, Scheduled int }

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
}
