package queue

import (
	"cmp"
	"strings"

	"coordd/commands/core"
	"coordd/commands/internal/coordination/listing"
	"coordd/internal/features"
	"coordd/internal/hiddenkey"
	"coordd/internal/varint"
	"coordd/store"
)

// A list disappears whenever it is drained, so listings and eviction need a separate record of which names are
// queues. RESERVE, SCHEDULE and QUEUEPUSH register the name with a deadline, at which the registration is reviewed.
const (
	registryKey     = hiddenkey.QueueRegistry // hash of name to registration, in the companion database
	registryTimeout = 20 * 60_000             // ms

	// From feature version 7.
	retention     = 7 * 24 * 3600_000 // ms for which an unused queue and a failure are kept
	maxIdleQueues = 10_000            // see retentionOf
	maxIdleName   = 1024              // bytes
	useResolution = 1000              // ms; spares most calls of RESERVE and SCHEDULE a write
)

// registration has the Unix times in ms at which a queue was first and last in use, and at which a worker last
// asked for an item. They are 0 if unknown, as up to feature version 6.
type registration struct {
	first, used, asked int64

	// From feature version 8.
	paused bool
	outcomes
	unreported string // tickets as varints; see giveUp
}

// outcomes count the ends of a queue's deliveries.
type outcomes struct{ finished, failed, deadLettered uint64 }

func (o *outcomes) add(more outcomes) {
	o.finished += more.finished
	o.failed += more.failed
	o.deadLettered += more.deadLettered
}

func (r registration) encode() string {
	if r == (registration{}) {
		return ""
	}
	b := varint.AppendUints(make([]byte, 0, 64), uint64(r.first), uint64(r.used), uint64(r.asked)) // on the stack
	var paused uint64
	if r.paused {
		paused = 1
	}
	if r.paused || r.outcomes != (outcomes{}) || r.unreported != "" {
		b = append(varint.AppendUints(b, r.finished, r.failed, r.deadLettered, paused), r.unreported...)
	}
	return string(b)
}

func parseRegistration(text string) registration {
	if text == "" {
		return registration{}
	}
	in := varint.Reader{Rest: []byte(text)}
	r := registration{first: int64(in.Uint()), used: int64(in.Uint()), asked: int64(in.Uint())}
	if in.More() {
		r.outcomes = outcomes{in.Uint(), in.Uint(), in.Uint()}
		r.paused = in.Uint() == 1
		r.unreported = string(in.Rest)
	}
	return r
}

func registrationOf(tx *store.Tx, list string) (r registration, ok bool) {
	names, _ := tx.Reserved().Hash(registryKey)
	text, ok := names.Get(list)
	return parseRegistration(text), ok
}

// usedNow returns r after a use.
func (r registration) usedNow(tx *store.Tx) registration {
	r.first, r.used = cmp.Or(r.first, tx.Now()), tx.Now()
	return r
}

// idle returns the ms since a worker last asked, or -1.
func (r registration) idle(tx *store.Tx) int64 { return listing.Age(tx, r.asked) }

// isRecent reports whether a time of use is too new to be worth updating.
func isRecent(tx *store.Tx, time int64) bool {
	return time != 0 && time <= tx.Now() && tx.Now() < time+useResolution
}

// putRegistration stores r, and has it reviewed after ms.
func putRegistration(tx *store.Tx, list string, r registration, ms int64) {
	names, _ := tx.Reserved().MakeHash(registryKey)
	names.Put(list, r.encode())
	names.SetMemberExpiry(list, tx.ExpiryIn(store.LogClock, ms))
	tx.TouchHidden(list)
}

// register records a queue for at least half of registryTimeout.
func register(tx *store.Tx, list string) {
	switch version := tx.FeatureVersion(); {
	case version >= features.V7:
		if r, _ := registrationOf(tx, list); !isRecent(tx, r.used) {
			putRegistration(tx, list, r.usedNow(tx), registryTimeout)
		}
	case version >= features.V2:
		halfway := tx.ExpiryIn(store.LogClock, registryTimeout/2).At
		if names, _ := tx.Reserved().Hash(registryKey); names == nil || names.MemberDeadline(list) <= halfway {
			putRegistration(tx, list, registration{}, registryTimeout)
		}
	}
}

// registerWorker is register for a worker that asks for an item.
func registerWorker(tx *store.Tx, list string) registration {
	if tx.FeatureVersion() < features.V7 {
		register(tx, list)
		return registration{}
	}
	r, _ := registrationOf(tx, list)
	if !isRecent(tx, r.asked) {
		r.asked = tx.Now()
		putRegistration(tx, list, r.usedNow(tx), registryTimeout)
		trimFailures(tx, list)
	}
	return r
}

// addOutcomes adds to the totals of a queue.
func addOutcomes(tx *store.Tx, list string, more outcomes) {
	if tx.FeatureVersion() < features.V8 {
		return
	}
	r, registered := registrationOf(tx, list)
	r.add(more)
	if !registered {
		putRegistration(tx, list, r.usedNow(tx), registryTimeout)
		return
	}
	names, _ := tx.Reserved().MakeHash(registryKey)
	names.Put(list, r.encode())
}

// importRegistration takes over the registration of another store.
func importRegistration(tx *store.Tx, list, text string) {
	if text == "" {
		register(tx, list)
	} else {
		putRegistration(tx, list, parseRegistration(text), registryTimeout)
	}
}

// reviewRegistration follows the expiry of a registration, and decides whether to store it again.
func reviewRegistration(tx *store.Tx, list, text string) {
	dead, _ := core.DeadLetterKey(list)
	hasItems := hasHiddenState(tx, list) || tx.Type(list) == store.ListType || tx.Type(dead) == store.ListType
	if tx.FeatureVersion() < features.V7 {
		if hasItems {
			register(tx, list)
		}
		return
	}
	r := parseRegistration(text)
	meanwhile, _ := registrationOf(tx, list) // the lookups above may have ended reservations
	r.add(meanwhile.outcomes)
	r.unreported += meanwhile.unreported
	if hasItems || r.used == 0 {
		r = r.usedNow(tx)
	}
	left := min(r.used-tx.Now(), 0) + retentionOf(tx, list, r)
	switch {
	case tx.Holds().Has(list): // its log must not change now
		putRegistration(tx, list, r, registryTimeout)
	case hasItems:
		putRegistration(tx, list, r, registryTimeout)
		trimFailures(tx, list)
	case left > 0:
		putRegistration(tx, list, r, left)
		trimFailures(tx, list)
	default:
		log := failuresOf(tx, list)
		log.Delete()
		log.index()
		if r.paused || (flow{tx, list}).isLimited() { // it stays without a deadline, until its next use
			names, _ := tx.Reserved().MakeHash(registryKey)
			names.Put(list, r.encode())
		}
	}
}

// retentionOf returns the ms for which a queue stays registered after its last use. If there are too many names, or
// there is too little memory, that is only as long as it was in use. So short-lived names cannot push out the others.
func retentionOf(tx *store.Tx, list string, r registration) int64 {
	if _, queues := tx.Reserved().Size(registryKey); queues >= maxIdleQueues || len(list) > maxIdleName || core.IsGroupFull(tx) {
		return min(retention, r.used-r.first)
	}
	return retention
}

func hasHiddenState(tx *store.Tx, list string) bool {
	hidden := tx.Reserved()
	return hidden.Type(itemsPrefix+list) != store.NoneType || hidden.Type(triesPrefix+list) != store.NoneType || scheduledIn(tx, list) != nil
}

func isQueue(tx *store.Tx, list string) bool {
	_, registered := registrationOf(tx, list)
	return registered || hasHiddenState(tx, list)
}

// InUse reports whether a list is a queue that RESERVE, SCHEDULE or QUEUEPUSH uses, or the dead-letter list of one.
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

// registeredMark begins the copy of a registration, which must not be empty.
const registeredMark = "registered"

// KeyState copies the registration of a queue.
var KeyState = core.KeyState{
	Name: "queue", Kind: store.NeedsKey,
	Export: func(tx *store.Tx, list string) string {
		if r, registered := registrationOf(tx, list); registered {
			return registeredMark + r.encode()
		}
		return ""
	},
	Import: func(tx *store.Tx, list, text string) {
		importRegistration(tx, list, strings.TrimPrefix(text, registeredMark))
	},
}
