package rdb

import (
	"math"
	"math/bits"
	"strconv"
	"strings"
)

// The small forms of collections are one string each, with a header that
// repeats what the bytes say. Elements are read forwards; the lengths that are
// there to walk back are passed over.

const listEnd = 0xff

// unpack is a reader of a small form within the value.
func (r *reader) unpack() *reader { return &reader{rest: r.string(), fault: r.fault, v1: r.v1} }

// into ends the reading of a small form.
func (p *reader) into(r *reader) { r.demand(!p.fault && p.rest == "") }

// listpack is the elements of a listpack.
func (r *reader) listpack() (elems []string) {
	p := r.unpack()
	p.demand(p.fixed(4) == uint64(len(p.rest))+4)
	count := p.fixed(2)
	for !p.fault && p.rest != "" && p.rest[0] != listEnd {
		p.demand(r.afford(stringHeader))
		elems = append(elems, p.listpackElement())
	}
	p.demand(p.byte() == listEnd)
	p.demand(count == math.MaxUint16 || count == uint64(len(elems)))
	p.into(r)
	return elems
}

func (p *reader) listpackElement() (v string) {
	before := len(p.rest)
	b := p.byte()
	switch {
	case b < 0x80:
		v = strconv.Itoa(int(b))
	case b < 0xc0:
		v = p.cut(uint64(b & 0x3f))
	case b < 0xe0:
		v = strconv.FormatInt(extend(uint64(b&0x1f)<<8|uint64(p.byte()), 13), 10)
	case b < 0xf0:
		v = p.cut(uint64(b&0xf)<<8 | uint64(p.byte()))
	case b == 0xf0:
		v = p.cut(p.fixed(4))
	case b <= 0xf3:
		v = strconv.FormatInt(p.signed(uint64(b-0xf0)+1), 10) // 2, 3, 4 bytes
	case b == 0xf4:
		v = strconv.FormatInt(p.signed(8), 10)
	default:
		p.fail()
	}
	size := before - len(p.rest)
	if ambiguousSize(size) && (p.v1 || strings.HasPrefix(p.rest, "\x00")) {
		p.cut(1)
	}
	p.cut(uint64(backBytes(size)))
	return v
}

// backBytes is the size of an element's back-length, which holds seven bits per byte.
func backBytes(size int) int { return (bits.Len(uint(size)) + 6) / 7 }

// ambiguousSize reports whether servers disagree on the back-length of an element. Redis 7
// pads it with a leading zero at these sizes; Redis 8.8 and Valkey 9.1 do not. Each restores
// the other's form without complaint and aborts when it reaches the element.
func ambiguousSize(size int) bool { return size == 1<<14-1 || size == 1<<21-1 || size == 1<<28-1 }

// ziplist is the elements of a ziplist, the listpack of Redis 6.
func (r *reader) ziplist() (elems []string) {
	p := r.unpack()
	p.demand(p.fixed(4) == uint64(len(p.rest))+4)
	p.fixed(4) // where the last element is
	count := p.fixed(2)
	for !p.fault && p.rest != "" && p.rest[0] != listEnd {
		p.demand(r.afford(stringHeader))
		elems = append(elems, p.ziplistElement())
	}
	p.demand(p.byte() == listEnd)
	p.demand(count == math.MaxUint16 || count == uint64(len(elems)))
	p.into(r)
	return elems
}

func (p *reader) ziplistElement() string {
	if p.byte() == 0xfe { // the length of the one before does not fit a byte
		p.cut(4)
	}
	b := p.byte()
	switch b >> 6 {
	case short:
		return p.cut(uint64(b))
	case medium:
		return p.cut(uint64(b&0x3f)<<8 | uint64(p.byte()))
	case long:
		return p.cut(p.big(4))
	}
	var n int64
	switch {
	case b == 0xc0:
		n = p.signed(2)
	case b == 0xd0:
		n = p.signed(4)
	case b == 0xe0:
		n = p.signed(8)
	case b == 0xf0:
		n = p.signed(3)
	case b == 0xfe:
		n = p.signed(1)
	case b > 0xf0 && b < 0xfe:
		n = int64(b&0xf) - 1
	default:
		p.fail()
	}
	return strconv.FormatInt(n, 10)
}

// intset is the members of a set of integers.
func (r *reader) intset() (members []string) {
	p := r.unpack()
	size, count := p.fixed(4), p.fixed(4)
	p.demand(size == 2 || size == 4 || size == 8)
	p.demand(!p.fault && count*size == uint64(len(p.rest)))
	for !p.fault && p.rest != "" {
		p.demand(r.afford(stringHeader))
		members = append(members, strconv.FormatInt(p.signed(size), 10))
	}
	p.into(r)
	return members
}

// zipmap reads the fields and values of a small hash from before Redis 2.6.
func (r *reader) zipmap() (elems []string) {
	const escape = 254 // a count that is unknown, or a length in the next four bytes
	p := r.unpack()
	length := func() uint64 {
		if n := p.byte(); n < escape {
			return uint64(n)
		}
		return p.fixed(4)
	}
	count := int(p.byte())
	for !p.fault && p.rest != "" && p.rest[0] != listEnd {
		p.demand(r.afford(2 * stringHeader))
		field, size, unused := p.cut(length()), length(), p.byte()
		elems = append(elems, field, p.cut(size))
		p.cut(uint64(unused))
	}
	p.demand(p.byte() == listEnd && (count >= escape || 2*count == len(elems)))
	p.into(r)
	return elems
}
