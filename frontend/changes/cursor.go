package changes

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"strings"

	changesstate "coordd/commands/state/changes"
	"coordd/internal/varint"
	"coordd/resp"
)

// cursor is a changesstate.Cursor as a client has it.
type cursor struct {
	changesstate.Cursor
	ahead []place // the parts of transactions that the client has, although they follow its positions
}

// One of these begins the text of a cursor. Clients keep cursors across upgrades.
const (
	plainCursor = "c"
	aheadCursor = "d" // its positions follow the number of places, and the group and revision of each
)

func comparePlaces(a, b place) int {
	return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.revision, b.revision))
}

func (c *cursor) isAhead(at place) bool { return slices.Contains(c.ahead, at) }

// advance sets the position in a group.
func (c *cursor) advance(group int, to changesstate.Position) {
	c.Set(group, to)
	c.ahead = slices.DeleteFunc(c.ahead, func(at place) bool { return at.group == group && at.revision <= to.Revision })
}

func (c cursor) clone() cursor {
	c.Groups, c.ahead = slices.Clone(c.Groups), slices.Clone(c.ahead)
	return c
}

// withoutUnknown returns the cursor as if it had read nothing where its position is unknown.
func (c cursor) withoutUnknown() *cursor {
	c.Groups = slices.Clone(c.Groups)
	for i := range c.Groups {
		if c.Groups[i].Revision == unknownRevision {
			c.Groups[i].Revision = 0
		}
	}
	return &c
}

// text encodes a cursor: a checksum of the cluster's ID, the positions, and a
// checksum of both with the watch.
func (c *cursor) text(cluster uint32, watch string) string {
	kind, b := plainCursor, binary.BigEndian.AppendUint32(make([]byte, 0, 32), cluster)
	if len(c.ahead) > 0 {
		kind, b = aheadCursor, varint.AppendUints(b, uint64(len(c.ahead)))
	}
	for _, at := range c.ahead {
		b = varint.AppendUints(b, uint64(at.group), at.revision)
	}
	b = c.Append(b)
	return kind + base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, checksum(b, watch)))
}

func checksum(b []byte, watch string) uint32 {
	return crc32.Update(crc32.ChecksumIEEE(b), crc32.IEEETable, []byte(watch))
}

// parseCursor is the inverse of text.
func parseCursor(text string, cluster uint32, watch string) (cursor, resp.Reply) {
	const sums, longest = 8, 1 << 20
	text, isPlain := strings.CutPrefix(text, plainCursor)
	if !isPlain && !strings.HasPrefix(text, aheadCursor) || len(text) > longest {
		return cursor{}, errCursor
	}
	if !isPlain {
		text = text[len(aheadCursor):]
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(b) < sums || binary.BigEndian.Uint32(b[len(b)-4:]) != checksum(b[:len(b)-4], watch) {
		return cursor{}, errCursor
	}
	r := varint.Reader{Rest: b[4 : len(b)-4]}
	var ahead []place
	if !isPlain {
		for n := r.Uint(); n > 0 && r.Err == nil; n-- {
			ahead = append(ahead, place{int(r.Uint()), r.Uint()})
		}
	}
	c, ok := changesstate.ParseCursor(r.Rest)
	switch {
	case r.Err != nil || !ok || len(c.Groups) == 0:
		return cursor{}, errCursor
	case binary.BigEndian.Uint32(b) != cluster:
		return cursor{}, errOtherCluster
	}
	return cursor{c, ahead}, resp.Reply{}
}
