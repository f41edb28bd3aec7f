package shards

import (
	"coordd/commands"
	"coordd/internal/varint"
)

// cursor asks for the effects after a log index.
type cursor struct {
	after   uint64
	touched bool
}

func (c cursor) encode() []byte { return varint.AppendUints(nil, c.after, bit(c.touched)) }

func decodeCursor(b []byte) (cursor, error) {
	in := varint.Reader{Rest: b}
	c := cursor{in.Uint(), in.Uint() != 0}
	return c, in.Err
}

// bounds places a page in the log.
type bounds struct {
	through           uint64 // where the page ends
	last              uint64 // where the history ends
	lost, lostTouched uint64 // see records.lost
}

// page is the answer to a cursor. Entries without effects for the node are left out.
type page struct {
	bounds
	now     int64 // the leader's log time
	entries []commands.Effects
}

// encodePage merges the two kinds of records by index.
func encodePage(b bounds, node string, emitted, touched []record) []byte {
	out := varint.AppendUints(nil, b.through, b.last, b.lost, b.lostTouched)
	var items []byte
	for len(emitted)+len(touched) > 0 {
		var next record
		var keys []byte
		items = items[:0]
		if len(emitted) > 0 && (len(touched) == 0 || emitted[0].index <= touched[0].index) {
			next, emitted = emitted[0], emitted[1:]
			items = appendItemsFor(items, next.data, node)
		}
		if len(touched) > 0 && (next.data == nil || next.index == touched[0].index) {
			next, touched = touched[0], touched[1:]
			keys = next.data
		}
		if next.index > b.through {
			break
		}
		if len(keys)+len(items) > 0 {
			out = appendFields(varint.AppendUints(out, next.index, uint64(next.now)), keys, items)
		}
	}
	return out
}

func (d Decoders) page(b []byte) (p page, err error) {
	in := varint.Reader{Rest: b}
	p.bounds = bounds{in.Uint(), in.Uint(), in.Uint(), in.Uint()}
	for in.More() {
		e := commands.Effects{Index: in.Uint(), Now: int64(in.Uint())}
		if e.Touched, err = decodeTouched(in.Bytes()); err != nil {
			return p, err
		}
		if err = d.decodeItems(&e, in.Bytes()); err != nil {
			return p, err
		}
		p.entries = append(p.entries, e)
	}
	return p, in.Err
}
