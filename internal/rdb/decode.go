package rdb

import "strconv"

// The forms of values that Redis and Valkey write, by their number in the format.
const (
	stringForm           = 0
	listForm             = 1
	setForm              = 2
	textZSetForm         = 3
	hashForm             = 4
	zsetForm             = 5
	moduleForm           = 7
	zipmapForm           = 9
	ziplistForm          = 10
	intsetForm           = 11
	ziplistZSetForm      = 12
	ziplistHashForm      = 13
	ziplistsForm         = 14 // quicklist
	stream1Form          = 15
	listpackHashForm     = 16
	listpackZSetForm     = 17
	listpacksForm        = 18 // quicklist, and elements of their own
	stream2Form          = 19
	listpackSetForm      = 20
	stream3Form          = 21
	valkeyHashForm       = 22
	rcHashForm           = 22 // Redis 7.4 release candidates
	rcPackForm           = 23
	expiringHashForm     = 24
	expiringPackForm     = 25
	stream4Form          = 26 // adds idempotent producers
	stream5Form          = 27 // adds entries released by XNACK
	arrayForm            = 28
	templatePackForm     = 29
	templatePackRefForm  = 30 // only in files
	templateArrayForm    = 31
	templateArrayRefForm = 32 // only in files
	gcraForm             = 33 // a rate limiter, which only some builds of Redis have
	plainNode            = 1
	packedNode           = 2
	smallestString       = 1 // bytes that a string takes at least
	smallestZSetMember   = smallestString + 1
)

// Decode reads the value of a payload. No more than limit bytes are made by
// decompression, all in all, and what else is made of little is bounded, too. The
// error is ErrFooter or ErrFormat.
//
// What collections hold is not checked for repetition, nor scores for what is
// not a number: whoever builds them has to, and sees to it that none is empty.
// Of a stream all is checked.
func Decode(payload string, limit int) (v Value, err error) {
	return decode(payload, limit, false, nil)
}

// DecodeCharged is Decode, and tells allocate of the memory for elements and decompression before it is used.
func DecodeCharged(payload string, limit int, allocate func(bytes int)) (Value, error) {
	return decode(payload, limit, false, allocate)
}

func decode(payload string, limit int, v1 bool, allocate func(int)) (v Value, err error) {
	body, version, ok := cutFooter(payload)
	if !ok || v1 && version > fieldExpiryVersion {
		return Value{}, ErrFooter
	}
	r := payloadReader(body, version, limit)
	r.allocate, r.v1 = allocate, v1
	v.read(r, r.byte())
	if r.fault {
		return Value{}, ErrFormat
	}
	return v, nil
}

func payloadReader(body string, version uint16, limit int) *reader {
	r := &reader{rest: body, room: limit, spare: limit/sparePart + sparePerByte*len(body)}
	r.setVersion(int(version))
	return r
}

func (v *Value) read(r *reader, form byte) {
	if form > stream3Form || form == zipmapForm {
		r.demand(!r.v1 && (!r.valkey || form <= valkeyHashForm))
	}
	switch form {
	case stringForm:
		v.Kind, v.Text = String, r.string()
	case listForm:
		v.Kind, v.Elems = List, r.strings(1)
	case ziplistForm:
		v.Kind, v.Elems = List, r.ziplist()
	case ziplistsForm, listpacksForm:
		v.Kind, v.Elems = List, r.quicklist(form == listpacksForm)
	case setForm:
		v.Kind, v.Elems = Set, r.strings(1)
	case intsetForm:
		v.Kind, v.Elems = Set, r.intset()
	case listpackSetForm:
		v.Kind, v.Elems = Set, r.listpack()
	case hashForm:
		v.Kind, v.Elems = Hash, r.strings(2)
	case ziplistHashForm:
		v.Kind, v.Elems = Hash, r.ziplist()
	case listpackHashForm:
		v.Kind, v.Elems = Hash, r.listpack()
	case zipmapForm:
		v.Kind, v.Elems = Hash, r.zipmap()
	case rcHashForm, rcPackForm, expiringHashForm, expiringPackForm:
		v.Kind = Hash
		v.readHashWithDeadlines(r, form)
	case templatePackForm, templateArrayForm:
		v.readInlineTemplate(r, form)
	case zsetForm, textZSetForm:
		v.Kind = ZSet
		v.readScored(r, form == textZSetForm)
	case ziplistZSetForm:
		v.Kind = ZSet
		v.split(r, r.ziplist())
	case listpackZSetForm:
		v.Kind = ZSet
		v.split(r, r.listpack())
	case stream1Form, stream2Form, stream3Form, stream4Form, stream5Form:
		v.Kind, v.Stream = StreamKind, r.stream(form)
	default:
		r.fail()
	}
	if v.Kind == Hash {
		r.demand(len(v.Elems)%2 == 0)
	}
}

// strings reads a number and as many groups of strings.
func (r *reader) strings(group int) []string {
	return r.nextStrings(r.count(group*smallestString) * group)
}

func (r *reader) nextStrings(n int) []string {
	elems := make([]string, 0, min(n, 1024))
	for range n {
		if r.fault {
			return nil
		}
		elems = append(elems, r.string())
	}
	return elems
}

// quicklist reads the nodes of a list: a ziplist each, or marked as a listpack
// or as one large element.
func (r *reader) quicklist(marked bool) (elems []string) {
	for range r.count(smallestString) {
		kind := uint64(packedNode)
		if marked {
			kind = r.length()
		}
		switch {
		case r.fault:
			return nil
		case !marked:
			elems = append(elems, r.ziplist()...)
		case kind == plainNode:
			elems = append(elems, r.string())
		case kind == packedNode:
			elems = append(elems, r.listpack()...)
		default:
			r.fail()
		}
	}
	return elems
}

func (v *Value) readScored(r *reader, text bool) {
	for range r.count(smallestZSetMember) {
		if r.fault {
			return
		}
		v.Elems = append(v.Elems, r.string())
		if text {
			v.Scores = append(v.Scores, r.textDouble())
		} else {
			v.Scores = append(v.Scores, r.double())
		}
	}
}

// split parts the elements of a small form into members and scores.
func (v *Value) split(r *reader, elems []string) {
	r.demand(len(elems)%2 == 0)
	for ; len(elems) > 1; elems = elems[2:] {
		score, err := strconv.ParseFloat(elems[1], 64)
		r.demand(err == nil)
		v.Elems = append(v.Elems, elems[0])
		v.Scores = append(v.Scores, score)
	}
}
