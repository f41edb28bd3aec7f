package changes

import (
	"encoding/binary"
	"strconv"

	"coordd/commands/core"
	"coordd/commands/state/crossgroup"
	"coordd/internal/logcmd"
	"coordd/internal/varint"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// Tag says that records are a group's part of a transaction across groups. Only watches that span groups have
// tags, from feature version 9.
type Tag struct {
	Transaction string
	Groups      core.GroupSet // that have a part, with or without records
	// After is the last revision of this group that must precede the part. Later ones have changed other keys, while
	// the transaction was in progress, so a reader may take the part ahead of them.
	After uint64
}

func (t Tag) append(b []byte) []byte {
	return varint.AppendUints(varint.AppendBytes(b, t.Transaction), uint64(t.Groups), t.After)
}

func parseTag(text string) Tag {
	if text == "" {
		return Tag{}
	}
	r := varint.Reader{Rest: []byte(text)}
	return Tag{string(r.Bytes()), core.GroupSet(r.Uint()), r.Uint()}
}

// tagShift is the position of the tag's length in the countField of a record.
const tagShift = 32

// contentsOf returns the encoded tag of a record, or "", and its events.
func contentsOf(record string) (tag, events string, count int) {
	field := numberAt(record, countField)
	end := recordHead + int(field>>tagShift)
	return record[recordHead:end], record[end:], int(uint32(field))
}

// withTag returns a record that has no tag yet with one.
func withTag(record []byte, t Tag) string {
	tag, count := t.append(nil), record[8*countField:]
	binary.BigEndian.PutUint64(count, binary.BigEndian.Uint64(count)|uint64(len(tag))<<tagShift)
	return string(record[:recordHead]) + string(tag) + string(record[recordHead:])
}

// indexPart notes the first record of each part, so that a reader need not search for it.
func (h history) indexPart(name, record string) {
	if tag, _, _ := contentsOf(record); tag != "" {
		parts, _ := h.tx.MakeHash(partsPrefix + name)
		id := parseTag(tag).Transaction
		if _, begun := parts.Get(id); !begun {
			parts.Put(id, numbers(numberAt(record, revisionField)))
		}
	}
}

func (h history) unindexPart(name, record string) {
	if tag, _, _ := contentsOf(record); tag != "" {
		parts, _ := h.tx.MakeHash(partsPrefix + name)
		parts.Remove(parseTag(tag).Transaction)
	}
}

// Step is a stretch of a group's history that a reader takes as a whole: a part, or else what lies between parts.
type Step struct {
	Tag
	Position // after it
	Found    Events

	first uint64 // the revision of a part's first record
}

// add extends a part by its next record.
func (s *Step) add(t Tag, revision uint64) {
	if s.Transaction == "" {
		s.Tag, s.first = t, revision
	}
	s.After = min(max(s.After, t.After), s.first-1)
	s.Revision = revision
}

// Shown returns those of a part's events that a client needs at a position.
func (s *Step) Shown(at Position) (shown Events) {
	if at.Phase != Scanning {
		return s.Found
	}
	shown.AddAll(s.Found, func(key string) bool { return at.hasScanned(store.ScanPosition(ring.SlotOf(key), key)) })
	return shown
}

func (s *Step) reply() resp.Reply {
	head := numbers(s.Revision, uint64(s.Phase), s.key, s.member, uint64(s.Found.Count))
	if s.Transaction != "" {
		head = string(s.Tag.append([]byte(head)))
	}
	return s.Found.behind(head)
}

func parseStep(reply resp.Reply) Step {
	const tagAt = 5 * 8
	head := reply.Elems[0].Str
	n := func(i int) uint64 { return numberAt(head, i) }
	return Step{Tag: parseTag(head[tagAt:]), Position: Position{n(0), Phase(n(1)), n(2), n(3)}, Found: parseEvents(reply.Elems[1:], int(n(4)))}
}

// PartsQuery returns the read of a group's parts of some committed transactions, for a client that is at a revision
// there. It must be linearizable.
func PartsQuery(watch string, revision uint64, transactions []string) []string {
	return append([]string{logcmd.ChangesParts, watch, strconv.FormatUint(revision, 10)}, transactions...)
}

// ParseParts decodes a successful reply to it. It has a Step for each of the first transactions, up to one whose part
// has not run yet or does not fit. One without records after the revision has the zero Step.
func ParseParts(reply resp.Reply) (parts []Step, compacted bool) {
	for _, step := range reply.Elems {
		parts = append(parts, parseStep(step))
	}
	return parts, reply.Kind == resp.NullKind
}

func readParts(tx *store.Tx, args []string) resp.Reply {
	h, name := historyOf(tx), args[1]
	from, err := strconv.ParseUint(args[2], 10, 64)
	switch {
	case err != nil:
		return errInternal
	case !h.exists(name), from < h.floor(name):
		return resp.Null
	}
	index, _ := h.tx.Hash(partsPrefix + name)
	var parts []resp.Reply
	bytes := 0
	for _, id := range args[3:] {
		if bytes >= pageBytes || crossgroup.IsPending(tx, id) {
			break
		}
		var part Step
		if first, found := index.Get(id); found && numberAt(first, 0) > from {
			part = h.partAt(name, id, numberAt(first, 0))
		}
		parts = append(parts, part.reply())
		bytes += part.Found.Bytes
	}
	return resp.Array(parts...)
}

// partAt returns the part that begins at a revision.
func (h history) partAt(name, id string, first uint64) (part Step) {
	h.after(name, first-1, func(record string) bool {
		text, events, count := contentsOf(record)
		tag := parseTag(text)
		if tag.Transaction == id {
			part.add(tag, numberAt(record, revisionField))
			part.Found.add(events, count, nil)
		}
		return tag.Transaction == id
	})
	return part
}
