package changes

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"strings"

	"coordd/internal/varint"
	"coordd/resp"
	"coordd/ring"
)

// phase is how far one group has come with the initial state.
type phase uint64

const (
	scanned    phase = iota // or no initial state was asked for
	scanning                // changes to keys that the scan has not reached are left out
	rescanning              // slots arrived, of which the client may know any key
)

// position is how far a client has read one group. The zero value is the start of a group that has
// never had slots.
type position struct {
	revision    uint64
	phase       phase
	key, member uint64 // scan cursors
}

// cursor is how far a client has read a watch.
type cursor struct {
	syncing bool       // the synced marker is still to come
	groups  []position // by group index, or one for a pinned watch
}

// cursorVersion begins the text of a cursor. Clients keep cursors across upgrades.
const cursorVersion = "c"

func (c *cursor) at(group int) position {
	if group < len(c.groups) {
		return c.groups[group]
	}
	return position{}
}

func (c *cursor) set(group int, p position) {
	for len(c.groups) <= group {
		c.groups = append(c.groups, position{})
	}
	c.groups[group] = p
}

func (c *cursor) appendBinary(b []byte) []byte {
	if !c.syncing {
		b = append(b, 0)
		for _, p := range c.groups {
			b = binary.AppendUvarint(b, p.revision)
		}
		return b
	}
	b = append(b, 1)
	for _, p := range c.groups {
		b = varint.AppendUints(b, p.revision, uint64(p.phase), p.key, p.member)
	}
	return b
}

func parseBinaryCursor(b []byte) (c cursor, ok bool) {
	if len(b) == 0 || b[0] > 1 {
		return c, false
	}
	r := varint.Reader{Rest: b[1:]}
	c.syncing, ok = b[0] == 1, true
	for ok && r.More() {
		p := position{revision: r.Uint()}
		if c.syncing {
			p.phase, p.key, p.member = phase(r.Uint()), r.Uint(), r.Uint()
		}
		c.groups = append(c.groups, p)
		ok = r.Err == nil && p.phase <= rescanning && len(c.groups) <= ring.MaxGroups
	}
	return c, ok
}

// text is the cursor as a client has it: a checksum of the cluster's ID, the positions, and a
// checksum of both with the watch.
func (c *cursor) text(cluster uint32, watch string) string {
	b := c.appendBinary(binary.BigEndian.AppendUint32(make([]byte, 0, 32), cluster))
	return cursorVersion + base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, checksum(b, watch)))
}

func checksum(b []byte, watch string) uint32 {
	return crc32.Update(crc32.ChecksumIEEE(b), crc32.IEEETable, []byte(watch))
}

// parseCursor is the inverse of text.
func parseCursor(text string, cluster uint32, watch string) (cursor, resp.Reply) {
	const sums, longest = 8, 64 * ring.MaxGroups
	text, ok := strings.CutPrefix(text, cursorVersion)
	if !ok || len(text) > longest {
		return cursor{}, errCursor
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(b) < sums || binary.BigEndian.Uint32(b[len(b)-4:]) != checksum(b[:len(b)-4], watch) {
		return cursor{}, errCursor
	}
	c, ok := parseBinaryCursor(b[4 : len(b)-4])
	switch {
	case !ok || len(c.groups) == 0:
		return cursor{}, errCursor
	case binary.BigEndian.Uint32(b) != cluster:
		return cursor{}, errOtherCluster
	}
	return c, resp.Reply{}
}
