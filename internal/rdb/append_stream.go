package rdb

import (
	"encoding/binary"
	"math"
	"strconv"
)

// nodeEntries is how many entries a node gets: as many as Redis gives it by
// default (stream-node-max-entries).
const nodeEntries = 100

// Redis's defaults for stream-idmp-duration and stream-idmp-maxsize.
const idmpSeconds, idmpSize = 100, 100

// form returns the oldest RDB type that loses nothing of the stream, and its version.
func (s *Stream) form() (form byte, version uint16) {
	form, version = stream2Form, usualVersion
	for _, g := range s.Groups {
		if len(g.Released) > 0 {
			return stream5Form, nackVersion
		}
		for _, c := range g.Consumers {
			if c.Active != c.Seen {
				form, version = stream3Form, activeVersion
			}
		}
	}
	return form, version
}

func (w *writer) stream(s *Stream, form byte) {
	nodes := (len(s.Entries) + nodeEntries - 1) / nodeEntries
	w.length(uint64(nodes))
	for from := 0; from < len(s.Entries); from += nodeEntries {
		w.node(s.Entries[from:min(from+nodeEntries, len(s.Entries))])
	}
	w.length(uint64(len(s.Entries)))
	w.lengths(s.Last)
	var first ID
	if len(s.Entries) > 0 {
		first = s.Entries[0].ID
	}
	if form != stream1Form {
		w.lengths(first)
		w.lengths(s.Deleted)
		w.length(s.Added)
	}
	w.length(uint64(len(s.Groups)))
	for i := range s.Groups {
		w.group(&s.Groups[i], form)
	}
	if form >= stream4Form {
		for _, n := range []uint64{idmpSeconds, idmpSize, 0, 0, 0} { // see skipProducers
			w.length(n)
		}
	}
}

// node writes entries with a master entry without fields, so that each has its
// own.
func (w *writer) node(entries []Entry) {
	base := entries[0].ID
	w.length(idBytes)
	w.id(base)
	p := newListpack()
	p.padded = w.backLength == paddedBackLength
	for _, n := range []int64{int64(len(entries)), 0, 0, 0} {
		p.int(n)
	}
	for _, e := range entries {
		p.int(0)
		p.int(int64(e.ID.Millis - base.Millis))
		p.int(int64(e.ID.Seq - base.Seq))
		p.int(int64(len(e.Fields) / 2))
		for _, f := range e.Fields {
			p.string(f)
		}
		p.int(int64(len(e.Fields) + 4))
	}
	if p.ambiguous && w.backLength == unknownReader {
		// No encoding suits all servers, so make those that could crash refuse the payload.
		w.require(nackVersion)
	}
	w.string(string(p.done()))
}

func (w *writer) group(g *Group, form byte) {
	w.string(g.Name)
	w.lengths(g.Last)
	if form != stream1Form {
		w.length(uint64(g.Read))
	}
	w.length(uint64(len(g.Pending)))
	for _, p := range g.Pending {
		w.id(p.ID)
		w.fixed(uint64(p.Delivered))
		w.length(p.Times)
	}
	w.length(uint64(len(g.Consumers)))
	for i := range g.Consumers {
		c := &g.Consumers[i]
		w.string(c.Name)
		w.fixed(uint64(c.Seen))
		if form >= stream3Form {
			w.fixed(uint64(c.Active))
		}
		w.ids(c.Pending)
	}
	if form >= stream5Form {
		w.ids(g.Released)
	}
}

func (w *writer) ids(ids []ID) {
	w.length(uint64(len(ids)))
	for _, id := range ids {
		w.id(id)
	}
}

// listpack is a listpack that is being written.
type listpack struct {
	buf       []byte
	count     int
	padded    bool // write back-lengths as Redis 7 does
	ambiguous bool // an element has an ambiguousSize
}

const listpackHeader = 6

func newListpack() *listpack { return &listpack{buf: make([]byte, listpackHeader)} }

// int writes a number in 64 bits, small ones in one byte.
func (p *listpack) int(n int64) {
	if 0 <= n && n < 0x80 {
		p.end(append(p.buf, byte(n)))
		return
	}
	p.end(binary.LittleEndian.AppendUint64(append(p.buf, 0xf4), uint64(n)))
}

// string writes what looks like a number as one, as Redis's readers expect.
func (p *listpack) string(s string) {
	if n, err := strconv.ParseInt(s, 10, 64); err == nil && strconv.FormatInt(n, 10) == s {
		p.int(n)
		return
	}
	buf := p.buf
	switch n := len(s); {
	case n < 1<<6:
		buf = append(buf, 0x80|byte(n))
	case n < 1<<12:
		buf = append(buf, 0xe0|byte(n>>8), byte(n))
	default:
		buf = binary.LittleEndian.AppendUint32(append(buf, 0xf0), uint32(n))
	}
	p.end(append(buf, s...))
}

// end closes an element with its length, to walk back: seven bits a byte, the
// highest first, all but the first marked.
func (p *listpack) end(buf []byte) {
	size := len(buf) - len(p.buf)
	width := backBytes(size)
	if ambiguousSize(size) {
		p.ambiguous = true
		if p.padded {
			width++
		}
	}
	for left := width - 1; left >= 0; left-- {
		b := byte(size>>(7*left)) & 0x7f
		if left != width-1 {
			b |= 0x80
		}
		buf = append(buf, b)
	}
	p.buf = buf
	p.count++
}

func (p *listpack) done() []byte {
	p.buf = append(p.buf, listEnd)
	binary.LittleEndian.PutUint32(p.buf, uint32(len(p.buf)))
	binary.LittleEndian.PutUint16(p.buf[4:], uint16(min(p.count, math.MaxUint16)))
	return p.buf
}
