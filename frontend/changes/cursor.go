package changes

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"strings"

	changesstate "coordd/commands/state/changes"
	"coordd/resp"
	"coordd/ring"
)

// cursor is a changesstate.Cursor as a client has it.
type cursor struct{ changesstate.Cursor }

// cursorVersion begins the text of a cursor. Clients keep cursors across upgrades.
const cursorVersion = "c"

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
	b := c.Append(binary.BigEndian.AppendUint32(make([]byte, 0, 32), cluster))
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
	c, ok := changesstate.ParseCursor(b[4 : len(b)-4])
	switch {
	case !ok || len(c.Groups) == 0:
		return cursor{}, errCursor
	case binary.BigEndian.Uint32(b) != cluster:
		return cursor{}, errOtherCluster
	}
	return cursor{c}, resp.Reply{}
}
