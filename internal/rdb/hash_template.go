package rdb

import (
	"fmt"
	"strconv"
	"strings"
)

// Redis 8.10 can keep the field names of similar hashes once, in a template. These are ordinary
// hashes without field TTLs. A payload carries the names, and a file defines each template
// before the keys that refer to it:
//
//	opTemplate            ID, count, names
//	templatePackForm      fields, listpack of an ID (unused) and the values
//	templateArrayForm     fields, one string for each value
//	templatePackRefForm   listpack of the ID and the values
//	templateArrayRefForm  ID, one string for each value
//
// "fields" is packedFields and a listpack, or plainFields, a count and the names.
const (
	packedFields = 0
	plainFields  = 1
)

// readInlineTemplate reads a hash that carries its own field names.
func (v *Value) readInlineTemplate(r *reader, form byte) {
	if !r.v15 {
		r.fail()
		return
	}
	var fields []string
	switch r.length() {
	case packedFields:
		fields = r.listpack()
	case plainFields:
		fields = r.strings(1)
	default:
		r.fail()
	}
	if form == templatePackForm {
		_, values := r.templateListpack()
		v.pair(r, fields, values)
		return
	}
	r.charge(2 * stringHeader * len(fields))
	v.pair(r, fields, r.nextStrings(len(fields)))
}

func (r *reader) templateListpack() (id uint64, values []string) {
	elems := r.listpack()
	if len(elems) == 0 {
		r.fail()
		return 0, nil
	}
	id, err := strconv.ParseUint(elems[0], 10, 64)
	r.demand(err == nil)
	return id, elems[1:]
}

// pair makes v a hash. It shares the text of the fields and allocates only once every value has
// been read, so a short key cannot multiply a large template.
func (v *Value) pair(r *reader, fields, values []string) {
	v.Kind = Hash
	r.expect(len(fields) == len(values), "hash whose values do not match its template")
	if r.fault || len(fields) != len(values) {
		return
	}
	r.charge(2 * stringHeader * len(fields))
	v.Elems = make([]string, 0, 2*len(fields))
	for i, field := range fields {
		v.Elems = append(v.Elems, field, values[i])
	}
}

const (
	// maxTemplateBytes bounds the templates of a file, which stay in memory until its end.
	maxTemplateBytes = 256 << 20
	templateOverhead = 64 // bytes for a map entry
)

// templates holds the hash templates that a file has defined so far.
type templates struct {
	fields map[uint64][]string // by ID
	bytes  int
}

// define reads what follows opTemplate.
func (t *templates) define(r *reader) error {
	id, count := r.length(), r.count(smallestString)
	if count == 0 || t.fields[id] != nil {
		return fmt.Errorf("the RDB file is corrupt: hash template %d is empty or defined twice", id)
	}
	t.bytes += templateOverhead
	var fields []string
	for len(fields) < count && !r.fault {
		field := r.string()
		t.bytes += stringHeader + len(field)
		if t.bytes > maxTemplateBytes {
			return fmt.Errorf("the hash templates of the RDB file take more than %d MB", maxTemplateBytes>>20)
		}
		fields = append(fields, strings.Clone(field)) // or it would keep a window of the file
	}
	if t.fields == nil {
		t.fields = map[uint64][]string{}
	}
	t.fields[id] = fields
	return nil
}

// readHash reads a hash that refers to a template.
func (t *templates) readHash(r *reader, rec *Record, form byte) error {
	var id uint64
	var values []string
	if form == templatePackRefForm {
		id, values = r.templateListpack()
	} else {
		id = r.length()
		values = r.nextStrings(len(t.fields[id]))
	}
	if t.fields[id] == nil {
		return fmt.Errorf("the RDB file is corrupt: key %.100q refers to hash template %d, which is not defined", rec.Key, id)
	}
	rec.Value.pair(r, t.fields[id], values)
	return nil
}
