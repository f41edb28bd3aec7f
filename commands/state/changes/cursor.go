package changes

import (
	"encoding/binary"

	"coordd/internal/varint"
	"coordd/ring"
)

// Phase is how far one group has come with the initial state.
type Phase uint64

// The phases. Their values are in cursors.
const (
	Scanned    Phase = iota // or no initial state was asked for
	Scanning                // changes to keys that the scan has not reached are left out
	rescanning              // slots arrived, of which the client may know any key
)

// Position is how far a client has read one group. The zero value is the start of a group that has
// never had slots.
type Position struct {
	Revision    uint64
	Phase       Phase
	key, member uint64 // scan cursors
}

// hasScanned reports whether the scan has reached a store.ScanPosition.
func (p Position) hasScanned(at uint64) bool { return at < p.key || at == p.key && p.member != 0 }

// Cursor is how far a client has read a watch.
type Cursor struct {
	Syncing bool       // the synced marker is still to come
	Groups  []Position // by group index, or one for a pinned watch
}

// At returns the position in a group.
func (c *Cursor) At(group int) Position {
	if group < len(c.Groups) {
		return c.Groups[group]
	}
	return Position{}
}

// Set changes it.
func (c *Cursor) Set(group int, p Position) {
	for len(c.Groups) <= group {
		c.Groups = append(c.Groups, Position{})
	}
	c.Groups[group] = p
}

// Append appends the binary form of a cursor. Clients keep cursors across upgrades.
func (c *Cursor) Append(b []byte) []byte {
	if !c.Syncing {
		b = append(b, 0)
		for _, p := range c.Groups {
			b = binary.AppendUvarint(b, p.Revision)
		}
		return b
	}
	b = append(b, 1)
	for _, p := range c.Groups {
		b = varint.AppendUints(b, p.Revision, uint64(p.Phase), p.key, p.member)
	}
	return b
}

// ParseCursor is the inverse of Append.
func ParseCursor(b []byte) (c Cursor, ok bool) {
	if len(b) == 0 || b[0] > 1 {
		return c, false
	}
	r := varint.Reader{Rest: b[1:]}
	c.Syncing = b[0] == 1
	ok = true
	for ok && r.More() {
		p := Position{Revision: r.Uint()}
		if c.Syncing {
			p.Phase, p.key, p.member = Phase(r.Uint()), r.Uint(), r.Uint()
		}
		c.Groups = append(c.Groups, p)
		ok = r.Err == nil && p.Phase <= rescanning && len(c.Groups) <= ring.MaxGroups
	}
	return c, ok
}
