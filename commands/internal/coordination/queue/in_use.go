package queue

import (
	"strings"

	"coordd/commands/internal/core"
	"coordd/store"
)

// A list disappears whenever it is drained, so eviction needs a separate record of which
// names are queues. RESERVE and SCHEDULE register the name with a deadline, at which the record is
// renewed if the queue holds any item, and dropped otherwise.
const (
	registryKey     = "q"         // hash of queue names in the companion database
	registryTimeout = 20 * 60_000 // ms
)

// register records a queue for at least half of registryTimeout.
func register(tx *store.Tx, list string) {
	if tx.FeatureVersion() < store.FeatureV2 {
		return
	}
	expiry := tx.ExpiryIn(store.LogClock, registryTimeout)
	if names, _ := tx.Reserved().Hash(registryKey); names != nil && names.MemberDeadline(list) > expiry.At-registryTimeout/2 {
		return
	}
	names, _ := tx.Reserved().MakeHash(registryKey)
	names.Put(list, "")
	names.SetMemberExpiry(list, expiry)
}

// registrationExpired registers a queue again if it holds items in any state.
func registrationExpired(tx *store.Tx, list string) {
	dead, _ := core.DeadLetterKey(list)
	if hasHiddenState(tx, list) || tx.Type(list) == store.ListType || tx.Type(dead) == store.ListType {
		register(tx, list)
	}
}

func hasHiddenState(tx *store.Tx, list string) bool {
	hidden := tx.Reserved()
	return hidden.Type(itemsPrefix+list) != store.NoneType || hidden.Type(triesPrefix+list) != store.NoneType || scheduledIn(tx, list) != nil
}

func isQueue(tx *store.Tx, list string) bool {
	names, _ := tx.Reserved().Hash(registryKey)
	_, registered := names.Get(list)
	return registered || hasHiddenState(tx, list)
}

// InUse reports whether a list is a queue that RESERVE or SCHEDULE uses, or the dead-letter list of one.
func InUse(tx *store.Tx, list string) bool {
	if tx.Reserved().Len() == 0 {
		return false
	}
	if name, ok := strings.CutSuffix(list, ":dead"); ok {
		for _, queue := range []string{name, strings.TrimSuffix(strings.TrimPrefix(name, "{"), "}")} {
			if dead, _ := core.DeadLetterKey(queue); dead == list && isQueue(tx, queue) {
				return true
			}
		}
	}
	return isQueue(tx, list)
}

// KeyState copies whether a list is registered as a queue.
var KeyState = core.KeyState{
	Name: "queue", Kind: store.NeedsKey,
	Export: func(tx *store.Tx, list string) string {
		names, _ := tx.Reserved().Hash(registryKey)
		if _, registered := names.Get(list); registered {
			return "registered"
		}
		return ""
	},
	Import: func(tx *store.Tx, list, _ string) { register(tx, list) },
}
