package queue

import (
	"strings"

	"coordd/commands/core"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/internal/hiddenkey"
	"coordd/internal/varint"
	"coordd/store"
)

// Key prefixes in the companion database. They are part of the snapshot format.
const (
	itemsPrefix    = hiddenkey.ItemsPrefix    // hash of ticket to item
	triesPrefix    = hiddenkey.TriesPrefix    // hash of requeued value to delivery counts, latest first
	returnedPrefix = hiddenkey.ReturnedPrefix // sorted set; see returnedItems
)

// ListOfItems returns the list whose reservations are under a key of the companion database.
func ListOfItems(key string) string { return strings.TrimPrefix(key, itemsPrefix) }

// history is what an item keeps from one delivery to the next.
type history struct {
	tries uint64 // deliveries, including a current one
	// suspect is set from feature version 3 on, and only with MAXTRIES: an item that has timed out may have
	// killed its worker, so it is not delivered in a batch.
	suspect  bool
	timeouts uint64 // in a row, up to isolatingTimeouts, or maxBackoffTimeouts with SUSPECTS or CRASHES; from feature version 7
}

// Any crash of a worker causes a timeout, and deploys may cause two in a row. An item that runs alone holds up
// its worker, so that takes more, unless it is the item's last try.
const (
	repeatedTimeouts  = 2
	isolatingTimeouts = 3
)

// item is a stored reservation.
type item struct {
	history
	maxTries uint64 // 0: no limit
	delayed  bool   // not held by a worker; requeued after the NACK delay
	batched  bool   // its worker has other items, so a timeout does not use up the last try
	worker   string
	value    string

	// From feature version 7.
	since  int64 // Unix ms at which it was reserved or delayed; 0 if unknown
	back   bool  // it returns behind the other items; while it is reserved, only after repeatedTimeouts
	parked bool  // its delivery has ended, but no list could take it

	// From feature version 8.
	reports bool // it was reserved with SUSPECTS
	alone   bool // with that, while EXTEND ALONE is in force

	// From feature version 9.
	job    job
	spared bool // it was reserved with CRASHES
}

// state is its name in listings.
func (i item) state() string {
	if i.delayed {
		return "delayed"
	}
	return "reserved"
}

func (i item) isExhausted() bool { return i.maxTries != 0 && i.tries >= i.maxTries }

// mustRunAlone reports whether the next timeout has to show if this item kills its worker.
func (i item) mustRunAlone() bool {
	return i.timeouts >= isolatingTimeouts || i.timeouts >= repeatedTimeouts && i.isExhausted()
}

// hasFlags takes the place of an item's state from feature version 7 on. The flags, timeouts and since follow it.
const hasFlags = 'x'

// hasMore is a flag for a string that follows those. It begins with the job.
const hasMore = 1 << 8

// flags lists the fields that are stored as bits, lowest first.
func (i *item) flags() [8]*bool {
	return [...]*bool{&i.delayed, &i.batched, &i.suspect, &i.back, &i.parked, &i.reports, &i.alone, &i.spared}
}

func (i item) encode() string {
	b := varint.AppendUints(make([]byte, 0, 128), i.tries, i.maxTries) // on the stack
	switch {
	case i.since != 0 || i.timeouts != 0 || i.back || i.parked || i.job.exists():
		var bits uint64
		for at, flag := range i.flags() {
			if *flag {
				bits |= 1 << at
			}
		}
		var more []byte
		if i.job.exists() {
			bits |= hasMore
			more = varint.AppendBytes(make([]byte, 0, 32), i.job.append(make([]byte, 0, 32))) // on the stack
		}
		b = append(varint.AppendUints(append(b, hasFlags), bits, i.timeouts, uint64(i.since)), more...)
	case i.delayed:
		b = append(b, 'd')
	case i.batched:
		b = append(b, 'b')
	case i.suspect:
		b = append(b, 's')
	default:
		b = append(b, 'r')
	}
	return string(varint.AppendBytes(b, i.worker)) + i.value
}

// parseItem is the inverse of encode.
func parseItem(text string) (i item) {
	next := func() (n uint64) {
		n, text = handler.MustCutUvarint(text)
		return n
	}
	i.tries = next()
	i.maxTries = next()
	state := text[0]
	text = text[1:]
	i.delayed, i.batched, i.suspect = state == 'd', state == 'b', state == 's'
	if state == hasFlags {
		bits := next()
		for at, flag := range i.flags() {
			*flag = bits&(1<<at) != 0
		}
		i.timeouts = next()
		i.since = int64(next())
		if bits&hasMore != 0 {
			size := next()
			i.job, _ = cutJob(text)
			text = text[size:]
		}
	}
	size := next()
	i.worker, i.value = text[:size], text[size:]
	return i
}

// reservedItem looks up a ticket. If it has expired, ok is false and items is nil.
func reservedItem(tx *store.Tx, list, ticket string) (items *store.Hash, i item, ok bool) {
	return hiddenItem(tx, list, ticket, false)
}

// hiddenItem is reservedItem that can also find a delayed item.
func hiddenItem(tx *store.Tx, list, ticket string, orDelayed bool) (items *store.Hash, i item, ok bool) {
	found, err := tx.Reserved().Hash(itemsPrefix + list)
	if err != nil || found == nil {
		return nil, i, false
	}
	text, ok := found.Get(ticket)
	if !ok {
		return nil, i, false
	}
	if i = parseItem(text).identified(tx, list, ticket); i.delayed && !orDelayed {
		return nil, i, false
	}
	items, _ = tx.Reserved().MakeHash(itemsPrefix + list)
	return items, i, true
}

// OnExpiry requeues an item whose reservation or delay has expired, reviews an
// expired entry of the queue registry, or lets a queue's workers go on.
func OnExpiry(hidden *store.Tx, key, field, text string) {
	tx := hidden.Visible()
	if key == registryKey {
		reviewRegistration(tx, field, text)
		return
	}
	if list, ok := strings.CutPrefix(key, hiddenkey.FlowPrefix); ok {
		flow{tx, list}.expired(field)
		return
	}
	list, ours := strings.CutPrefix(key, itemsPrefix)
	if !ours {
		return
	}
	defer flow{tx, list}.released()
	switch i := parseItem(text).identified(tx, list, field); {
	case i.delayed:
		requeue(tx, list, field, i, "delayed", newFailure(tx, field, i, reasonWrongType))
	case i.parked:
		requeue(tx, list, field, i, "lapse", loggedFailure(tx, list, field, i))
	default:
		timeOut(tx, list, field, i)
	}
}

// timeOut ends a reservation that has expired.
func timeOut(tx *store.Tx, list, ticket string, i item) {
	f := newFailure(tx, ticket, i, reasonTimeout)
	switch {
	case i.hasCrashedForGood():
		giveUp(tx, list, ticket, i, f)
	case i.spared:
		spare(tx, list, ticket, i, f)
	case i.reports && i.mustRunAlone():
		backOff(tx, list, ticket, i)
	default:
		requeue(tx, list, ticket, i.afterTimeout(tx), "lapse", f)
	}
	logFailure(tx, list, f) // last, because it may review the registration, which must see the item
}

// afterTimeout returns i with one more timeout in its history.
func (i item) afterTimeout(tx *store.Tx) item {
	i.suspect = isolates(tx, i.maxTries)
	if i.batched {
		i.tries = min(i.tries, i.maxTries-1)
		i.batched = false
	}
	if tx.FeatureVersion() >= features.V7 {
		i.timeouts = min(i.timeouts+1, isolatingTimeouts)
		i.back = i.back && i.timeouts >= repeatedTimeouts
	}
	return i
}

// isolates reports whether items that time out are delivered alone afterwards.
func isolates(tx *store.Tx, maxTries uint64) bool {
	return maxTries != 0 && tx.FeatureVersion() >= features.V3
}

// requeue returns an unacknowledged item to its list. An item with MAXTRIES goes to the dead-letter list, with
// its last failure, if its tries are used up or the list's key has another type. If no list can take the item, or
// that is held, it stays hidden and requeue is retried later.
func requeue(tx *store.Tx, list, ticket string, i item, event string, last failure) {
	if i.delayed || !i.isExhausted() {
		if l, err := tx.MakeList(list); err == nil {
			pushReturned(tx, list, l, ticket, i)
			core.Notify(tx, core.ListEvents, event, list)
			return
		}
	}
	again := int64(60_000) // ms
	if i.maxTries != 0 {
		if name, _ := core.DeadLetterKey(list); !tx.Use(name) {
			again = 10
		} else if dead, err := tx.MakeList(name); err == nil {
			pushDeadLetter(tx, list, dead, last)
			return
		}
	}
	i.parked = tx.FeatureVersion() >= features.V7
	items, _ := tx.Reserved().MakeHash(itemsPrefix + list)
	putItem(tx, items, ticket, i)
	items.SetMemberExpiry(ticket, tx.ExpiryIn(store.LogClock, again))
}

// OnListLost drops what is known of the elements of a list that is deleted or replaced.
func OnListLost(tx *store.Tx, list string) {
	tx.Reserved().Delete(triesPrefix + list)
	if tx.FeatureVersion() < features.V7 {
		return
	}
	tx.Reserved().Delete(returnedPrefix + list)
	log := deadFailuresOf(tx, list)
	log.Delete()
	log.index()
}
