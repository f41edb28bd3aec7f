package rdb

import (
	"math"
	"slices"
)

// Kind is the type of a value.
type Kind uint8

// The kinds of values.
const (
	String Kind = iota + 1
	List
	Set
	ZSet
	Hash
	StreamKind
)

// Value is one value. Strings that Decode gives may alias the payload.
type Value struct {
	Kind   Kind
	Text   string    // of a String
	Elems  []string  // of a List; members of a Set or ZSet; field, value ... of a Hash
	Scores []float64 // of a ZSet, one for each member
	Stream *Stream   // of a stream

	// Deadlines is empty, or has the expiry of each field of a Hash in Unix
	// milliseconds, 0 for a field that does not expire.
	Deadlines []int64
}

// Valid reports whether a decoded value can be stored: no collection is empty, no member
// or field comes twice, scores are numbers, and XADD could have added each stream entry.
func (v *Value) Valid() bool {
	step := 1
	switch v.Kind {
	case String:
		return true
	case List:
		return len(v.Elems) > 0
	case StreamKind:
		return !slices.ContainsFunc(v.Stream.Entries, func(e Entry) bool { return len(e.Fields) == 0 || e.ID == ID{} })
	case Hash:
		step = 2
	}
	seen := make(map[string]struct{}, len(v.Elems)/step)
	for i := 0; i < len(v.Elems); i += step {
		seen[v.Elems[i]] = struct{}{}
	}
	return len(v.Elems) > 0 && len(seen) == len(v.Elems)/step && !slices.ContainsFunc(v.Scores, math.IsNaN)
}

// DropExpiredFields removes the hash fields that are due, and reports whether anything
// is left of the value.
func (v *Value) DropExpiredFields(now int64) bool {
	if len(v.Deadlines) == 0 {
		return true
	}
	elems, deadlines := v.Elems[:0], v.Deadlines[:0]
	for i, at := range v.Deadlines {
		if at == 0 || at > now {
			elems, deadlines = append(elems, v.Elems[2*i], v.Elems[2*i+1]), append(deadlines, at)
		}
	}
	v.Elems, v.Deadlines = elems, deadlines
	return len(elems) > 0
}

// Stream is the value of a stream.
type Stream struct {
	Entries []Entry
	Last    ID // the highest that was ever added
	Deleted ID // the highest that was ever deleted
	Added   uint64
	Groups  []Group
}

// ID is the id of an entry.
type ID struct{ Millis, Seq uint64 }

// Less tells whether an id stands before another.
func (a ID) Less(b ID) bool {
	return a.Millis < b.Millis || a.Millis == b.Millis && a.Seq < b.Seq
}

// Entry is an entry of a stream, with field, value ...
type Entry struct {
	ID     ID
	Fields []string
}

// Group is a consumer group.
type Group struct {
	Name      string
	Last      ID
	Read      int64 // entries read; -1 when that is not known
	Pending   []Pending
	Consumers []Consumer
	Released  []ID // pending entries that XNACK released, in redelivery order
}

// Pending is an entry that was delivered and not acknowledged. Its ID is listed
// exactly once, by a Consumer or in Group.Released.
type Pending struct {
	ID        ID
	Delivered int64 // ms since 1970
	Times     uint64
}

// Consumer is one of a group.
type Consumer struct {
	Name    string
	Seen    int64 // ms since 1970
	Active  int64 // ms since 1970; -1: never
	Pending []ID
}
