package core

import (
	"slices"

	"coordd/store"
)

// EventClass is a set of kinds of keyspace events, as notify-keyspace-events
// names them (https://redis.io/docs/latest/develop/use/keyspace-notifications/).
type EventClass uint32

// The classes, each with its letter in notify-keyspace-events.
const (
	EventsByKey   EventClass = 1 << iota // K: published to __keyspace@<db>__:<key>
	EventsByName                         // E: published to __keyevent@<db>__:<event>
	GenericEvents                        // g: commands on keys of any type
	StringEvents                         // $
	ListEvents                           // l
	SetEvents                            // s
	HashEvents                           // h
	ZSetEvents                           // z
	ExpiredEvents                        // x
	EvictedEvents                        // e
	StreamEvents                         // t
	MissEvents                           // m: a read of a key that is absent
	NewKeyEvents                         // n
	ModuleEvents                         // d; there are no modules
)

// Event is an effect: something that happened to a key.
type Event struct {
	Class EventClass
	Name  string // the event's name in Redis: "set", "del", "expired" ...
	DB    int
	Key   string // may alias the log's entry: clone what is kept, here and of Author

	Author string // By; "" for most
}

// Message is an effect: something published to a channel.
type Message struct {
	Channel, Payload string // may alias the log's entry: clone what is kept
	Shard            bool   // by SPUBLISH: for subscribers of SSUBSCRIBE alone
	Author           string // By; "" for most
}

// Notify emits a keyspace event. It is nearly free when the class is disabled.
func Notify(tx *store.Tx, class EventClass, name, key string) {
	if tx.Wanted()&uint32(class) != 0 {
		tx.Emit(Event{Class: class, Name: name, DB: tx.DB(), Key: key})
	}
}

// RemovalEvent returns the event for removing a member from a collection.
func RemovalEvent(of store.Type) (EventClass, string) {
	switch of {
	case store.HashType:
		return HashEvents, "hdel"
	case store.ZSetType:
		return ZSetEvents, "zrem"
	}
	return SetEvents, "srem"
}

// ExpiryEvents converts the store's expiry effects to keyspace events. An expired
// member is reported as removed, as in KeyDB, and a hash field as in Redis 7.4. A
// lock whose last lease expires is reported like any expired key.
func ExpiryEvents(effects []any, wanted EventClass) []any {
	isLapsed := func(effect any) bool { _, is := effect.(store.Lapsed); return is }
	if !slices.ContainsFunc(effects, isLapsed) {
		return effects
	}
	kept := make([]any, 0, 2*len(effects)) // one may become two
	var fields store.LapsedFields
	for _, effect := range effects {
		if names, is := effect.(store.LapsedFields); is {
			fields = names
			continue
		}
		lapsed, is := effect.(store.Lapsed)
		if !is {
			kept = append(kept, effect)
			continue
		}
		class, event := RemovalEvent(lapsed.Type)
		switch lapsed.Type {
		case store.HashType:
			event = "hexpired"
		case store.LockType:
			class, event = GenericEvents, "lockexpired"
		}
		if wanted&class != 0 {
			kept = append(kept, Event{Class: class, Name: event, DB: lapsed.DB, Key: lapsed.Key})
		}
		if fields != nil && wantsSubkeys(wanted) {
			kept = append(kept, SubkeyEvent{Name: event, Key: lapsed.Key, DB: lapsed.DB, Fields: fields})
		}
		if fields = nil; lapsed.Gone && lapsed.Type != store.LockType && wanted&GenericEvents != 0 {
			kept = append(kept, Event{Class: GenericEvents, Name: "del", DB: lapsed.DB, Key: lapsed.Key})
		}
	}
	return kept
}

// NotifyIfEmpty emits "del" if a collection has no elements left.
func NotifyIfEmpty(tx *store.Tx, key string, left int) {
	if left == 0 {
		Notify(tx, GenericEvents, "del", key)
	}
}
