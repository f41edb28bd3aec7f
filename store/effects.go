package store

import "slices"

// Touch says that a key of a client's database was changed, made or removed.
type Touch struct {
	DB      int
	Key     string // may be kept
	Expired bool   // it went because its deadline had come
	Author  string // By; "" for most changes
	All     bool   // the whole database was emptied or replaced; Key is ""

	ExpiredMembers int32 // hash fields or members whose deadline had come
}

// Touched are the keys that the entry has changed up to here, in the order of
// the changes; one key may stand there several times. It is cut back by Begin,
// and valid until then.
func (tx *Tx) Touched() []Touch { return tx.turn.touched }

// HiddenTouched returns the names of clients' keys that the entry may have changed without a new version: in
// their reservations, PICK state, consumer groups or waiters. It is valid until Begin.
func (tx *Tx) HiddenTouched() []string { return tx.turn.hidden }

// TouchHidden adds a key to HiddenTouched, for state that the store cannot tell belongs to it.
func (tx *Tx) TouchHidden(key string) { tx.turn.hidden = append(tx.turn.hidden, key) }

// touchHidden is TouchHidden for a client's key, or for the owner of a key in a Reserved database.
func (t *turn) touchHidden(db *database, key string) {
	ofClient := db.number < Databases
	if db.isReserved() {
		key, ofClient = ownerOf(db.number, key)
	}
	if ofClient {
		t.hidden = append(t.hidden, key)
	}
}

// By marks all keys that are touched from now on with an author, until By(""). The
// name may alias the entry.
func (tx *Tx) By(author string) { tx.turn.author = author }

// Author returns what By has set.
func (tx *Tx) Author() string { return tx.turn.author }

// SetFull notes, until SetFull(false), that the commands from now on came when
// memory was short. The store only keeps it for who asks with Full.
func (tx *Tx) SetFull(full bool) { tx.turn.full = full }

// Full tells whether memory was short when the running command came.
func (tx *Tx) Full() bool { return tx.turn.full }

// SetShortage records, until SetShortage(0), which other resources were short when the
// following commands arrived. The store does not interpret it.
func (tx *Tx) SetShortage(shortage uint8) { tx.turn.shortage = shortage }

// Shortage returns the value given to SetShortage.
func (tx *Tx) Shortage() uint8 { return tx.turn.shortage }

// Answered adds to the bytes that the commands of this entry have answered, and
// returns their sum. The store only keeps it. In a view nothing is counted, and
// logged is false.
func (tx *Tx) Answered(bytes int) (sum int, logged bool) {
	if !tx.turn.writes {
		return 0, false
	}
	tx.turn.cost.Replies += bytes
	return tx.turn.cost.Replies, true
}

// Grown adds to the bytes by which this entry has made strings longer and collections
// larger, and returns their sum. What is removed is not taken off. The store counts
// strings; of collections, who copies elements counts them.
func (tx *Tx) Grown(bytes int) (sum int) {
	tx.turn.cost.Grown += bytes
	return tx.turn.cost.Grown
}

// Toil is work of commands that the number of elements does not show, in steps of some
// nanoseconds, such as comparing long texts.
type Toil struct {
	Steps  int // all of them
	Beyond int // those that patterns took beyond what the lengths of names explain
}

// Toil is that of this entry, or of this view, up to here. Who works adds to it; the
// store only keeps it.
func (tx *Tx) Toil() *Toil { return &tx.turn.cost.Toil }

// CalledBy says in whose name commands run from now on, until CalledBy(nil): a
// value that the store only keeps.
func (tx *Tx) CalledBy(caller any) { tx.turn.caller = caller }

// Caller is what CalledBy was told last, nil if nothing.
func (tx *Tx) Caller() any { return tx.turn.caller }

// Emit adds something that the entry does beside changing the state, such as a
// message to publish. The store only keeps it for who asks with Emitted.
func (tx *Tx) Emit(effect any) { tx.turn.emitted = append(tx.turn.emitted, effect) }

// EmitAt is Emit, before what was emitted after the first n.
func (tx *Tx) EmitAt(n int, effects []any) {
	tx.turn.emitted = slices.Insert(tx.turn.emitted, n, effects...)
}

// Misses has f called for every key of a client's database that is looked up for
// reading and is absent, until Misses(nil). It may be called several times for
// one look of a command.
func (tx *Tx) Misses(f func(db int, key string)) { tx.turn.missed = f }

// Want is Listen for a view.
func (tx *Tx) Want(classes uint32) {
	if tx.turn.writes {
		panic("store: Want in an entry of the log")
	}
	tx.turn.classes = classes
}

// Emitted is what was emitted since Begin, in order. The slice belongs to the
// caller.
func (tx *Tx) Emitted() []any { return tx.turn.emitted }

// keepTouched is for how many touched keys a store keeps the room.
const keepTouched = 1 << 16

// forgetEffects is for the next entry.
func (t *turn) forgetEffects() {
	clear(t.touched)
	t.touched, t.emitted, t.cost, t.access.written = t.touched[:0], nil, Cost{}, nil
	clear(t.changes[:cap(t.changes)]) // they alias the last entry
	t.changes, t.changeBytes = t.changes[:0], 0
	if cap(t.touched) > keepTouched {
		t.touched = nil
	}
	clear(t.hidden)
	t.hidden = t.hidden[:0]
	if cap(t.hidden) > keepTouched {
		t.hidden = nil
	}
}

func (t *turn) touch(db *database, key string, expired bool) {
	if db.number < Databases {
		if len(t.touched) == cap(t.touched) { // append would copy a long list five times over
			t.touched = append(make([]Touch, 0, 2*len(t.touched)+1), t.touched...)
		}
		t.touched = append(t.touched, Touch{DB: db.number, Key: key, Expired: expired, Author: t.author})
	} else {
		t.touchHidden(db, key)
	}
}

func (t *turn) touchAll(db *database) {
	if db.number < Databases {
		t.touched = append(t.touched, Touch{DB: db.number, All: true, Author: t.author})
	}
}

// Listen says which classes of events somebody wants from the next entry on: a
// mask that the store only keeps. made is called for every key of a client's
// database that is made, and what it returns is emitted; nil: nobody wants to
// know. Writer only.
func (s *Store) Listen(classes uint32, made func(db int, key string) any) {
	s.turn.classes, s.turn.made = classes, made
}

// makes tells of a key that was not there.
func (t *turn) makes(db *database, key string) {
	if t.made != nil && db.number < Databases && (key == "" || key != t.cleared) {
		t.emitted = append(t.emitted, t.made(db.number, key))
	}
}

// Wanted is the mask that Listen was given. It may differ from node to node, so
// nothing but what is emitted may depend on it.
func (tx *Tx) Wanted() uint32 { return tx.turn.classes }
