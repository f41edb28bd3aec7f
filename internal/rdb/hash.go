package rdb

import (
	"cmp"
	"strconv"
)

// MaxFieldDeadline is the latest field expiry that Redis loads, in Unix milliseconds.
const MaxFieldDeadline = 1<<46 - 1

func (v *Value) addField(r *reader, field, value string, deadline int64) {
	r.demand(deadline >= 0)
	v.Elems = append(v.Elems, field, value)
	v.Deadlines = append(v.Deadlines, deadline)
}

func (v *Value) readHashWithDeadlines(r *reader, form byte) {
	switch {
	case r.valkey:
		v.readValkeyHash(r)
	case form == rcHashForm:
		v.readExpiringHash(r, 1) // the deadlines are absolute
	case form == expiringHashForm:
		v.readExpiringHash(r, r.signed(timeBytes))
	case form == expiringPackForm:
		r.cut(timeBytes) // the earliest deadline
		fallthrough
	default:
		v.readExpiringListpack(r)
	}
}

// readExpiringHash reads each field preceded by its distance from the earliest deadline
// plus one, or by 0 if it does not expire.
func (v *Value) readExpiringHash(r *reader, earliest int64) {
	for n := r.count(1 + 2*smallestString); n > 0 && !r.fault; n-- {
		var deadline int64
		if offset := int64(r.length()); offset != 0 {
			deadline = earliest + offset - 1
		}
		v.addField(r, r.string(), r.string(), deadline)
	}
}

// readExpiringListpack reads triples of field, value and deadline.
func (v *Value) readExpiringListpack(r *reader) {
	elems := r.listpack()
	r.demand(len(elems)%3 == 0)
	for ; len(elems) >= 3; elems = elems[3:] {
		deadline, err := strconv.ParseInt(elems[2], 10, 64)
		r.demand(err == nil)
		v.addField(r, elems[0], elems[1], deadline)
	}
}

// readValkeyHash reads each field followed by its deadline, or by -1 if it does not expire.
func (v *Value) readValkeyHash(r *reader) {
	for n := r.count(2*smallestString + timeBytes); n > 0 && !r.fault; n-- {
		field, value, deadline := r.string(), r.string(), r.signed(timeBytes)
		if deadline == -1 {
			deadline = 0
		}
		v.addField(r, field, value, deadline)
	}
}

// expiringHash writes what readExpiringHash reads.
func (w *writer) expiringHash(v *Value) {
	earliest := int64(MaxFieldDeadline)
	for _, deadline := range v.Deadlines {
		if deadline != 0 {
			earliest = min(earliest, deadline)
		}
	}
	w.require(fieldExpiryVersion)
	w.begin(expiringHashForm)
	w.fixed(uint64(earliest))
	w.length(uint64(len(v.Deadlines)))
	for i, deadline := range v.Deadlines {
		var offset int64
		if deadline != 0 {
			offset = min(deadline, MaxFieldDeadline) - earliest + 1
		}
		w.length(uint64(offset))
		w.strings(v.Elems[2*i : 2*i+2])
	}
}

// valkeyHash writes what readValkeyHash reads.
func (w *writer) valkeyHash(v *Value) {
	w.require(valkeyVersion)
	w.begin(valkeyHashForm)
	w.length(uint64(len(v.Deadlines)))
	for i, deadline := range v.Deadlines {
		w.strings(v.Elems[2*i : 2*i+2])
		w.fixed(uint64(cmp.Or(deadline, -1)))
	}
}
