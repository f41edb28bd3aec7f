package move

import (
	"encoding/json"

	"coordd/internal/slots"
	"coordd/store"
)

// Phase is how far a group has come with a move.
type Phase string

// The phases. A destination is Done once it serves the slots, and a source once it has purged them.
const (
	Copying  Phase = "copying"
	Released Phase = "released" // only at the source
	Done     Phase = "done"
	Aborted  Phase = "aborted"
)

// Record is a group's latest move in one direction, or the zero value.
type Record struct {
	ID, Attempt uint64
	Slots       slots.Set
	Phase       Phase
	// Release is the log index at which the source released the slots.
	Release uint64
}

func (r *Record) running() bool { return r.Phase == Copying || r.Phase == Released }

// State is what a group knows about its slots.
type State struct {
	Restricted bool // by StepInit; otherwise it accepts any key
	Served     slots.Set
	In, Out    Record
}

// Keys in store.System.
const (
	inKey    = "move.in"    // Record
	outKey   = "move.out"   // Record
	loadKey  = "move.load"  // Position of the next command of the incoming move
	partsKey = "move.parts" // list: the parts of a payload that is too large for one command
	purgeKey = "move.purge" // purgeProgress
)

type purgeProgress struct {
	Finished []string // names of SlotStates
	Cursor   uint64
}

func get[T any](tx *store.Tx, key string) (v T) {
	if text, ok, _ := tx.On(store.System).Get(key); ok {
		if err := json.Unmarshal([]byte(text), &v); err != nil {
			panic("migration: corrupt " + key + ": " + err.Error())
		}
	}
	return v
}

func put(tx *store.Tx, key string, v any) { tx.On(store.System).Set(key, marshal(v)) }

func remove(tx *store.Tx, keys ...string) {
	for _, key := range keys {
		tx.On(store.System).Delete(key)
	}
}

func marshal(v any) string {
	text, _ := json.Marshal(v) // cannot fail for this package's types
	return string(text)
}

func stateOf(tx *store.Tx) State {
	s := State{In: get[Record](tx, inKey), Out: get[Record](tx, outKey)}
	if served, restricted := tx.Slots().Served(); restricted {
		s.Restricted, s.Served = true, *served
	}
	return s
}

// Outgoing returns a group's latest move as a source.
func Outgoing(tx *store.Tx) Record { return get[Record](tx, outKey) }

// Unpurged returns the released slots that a group still holds completely.
func Unpurged(tx *store.Tx) slots.Set {
	if out := get[Record](tx, outKey); out.Phase == Released && tx.On(store.System).Type(purgeKey) == store.NoneType {
		return out.Slots
	}
	return slots.Set{}
}
