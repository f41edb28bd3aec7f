package migrate

import (
	"fmt"
	"iter"
	"strconv"

	"coordd/internal/rdb"
	"coordd/resp"
	"coordd/ring"
)

// stagingKey returns the name under which a large value is built, so that an interrupted
// import never leaves half a value at the key. It has the key's slot, for RENAME, and
// starts with the key, for ACL patterns.
func stagingKey(key string) string {
	for n, slot := 0, ring.SlotOf(key); ; n++ {
		if name := key + ":coordd-import:" + strconv.Itoa(n); ring.SlotOf(name) == slot {
			return name
		}
	}
}

// transactions groups the pieces of a value, up to pieceBytes at a time.
func transactions(key string, rec *rdb.Record, pieceBytes int) iter.Seq[[][]string] {
	return func(yield func([][]string) bool) {
		var commands [][]string
		size := 0
		for args := range pieces(key, rec, pieceBytes) {
			n := stringsSize(args...)
			if size > 0 && size+n > pieceBytes {
				if !yield(commands) {
					return
				}
				commands, size = nil, 0
			}
			commands, size = append(commands, args), size+n
		}
		yield(commands)
	}
}

// pieces returns the commands that build a value at key, replacing what is there.
func pieces(key string, rec *rdb.Record, pieceBytes int) iter.Seq[[]string] {
	build := collectionPieces
	switch rec.Value.Kind {
	case rdb.String:
		build = stringPieces
	case rdb.StreamKind:
		build = streamPieces
	}
	return func(yield func([]string) bool) {
		if yield([]string{"DEL", key}) && build(key, &rec.Value, pieceBytes, yield) && rec.Deadline != 0 {
			yield([]string{"PEXPIREAT", key, fmt.Sprint(rec.Deadline)})
		}
	}
}

func stringPieces(key string, v *rdb.Value, pieceBytes int, yield func([]string) bool) bool {
	for at := 0; at < len(v.Text); at += pieceBytes {
		if !yield([]string{"SETRANGE", key, strconv.Itoa(at), v.Text[at:min(at+pieceBytes, len(v.Text))]}) {
			return false
		}
	}
	return true
}

func collectionPieces(key string, v *rdb.Value, pieceBytes int, yield func([]string) bool) bool {
	name := map[rdb.Kind]string{rdb.List: "RPUSH", rdb.Set: "SADD", rdb.ZSet: "ZADD", rdb.Hash: "HSET"}[v.Kind]
	width := elementWidth(v)
	for i := 0; i < len(v.Elems); {
		args := []string{name, key}
		for size := 0; i < len(v.Elems); i += width {
			element := v.Elems[i : i+width]
			if size += stringsSize(element...); size > pieceBytes && len(args) > 2 {
				break
			}
			if v.Kind == rdb.ZSet {
				args = append(args, resp.FormatDouble(v.Scores[i]))
			}
			args = append(args, element...)
		}
		if !yield(args) {
			return false
		}
	}
	for i, at := range v.Deadlines {
		if at != 0 && !yield([]string{"HPEXPIREAT", key, fmt.Sprint(at), "FIELDS", "1", v.Elems[2*i]}) {
			return false
		}
	}
	return true
}

// streamPieces restores the groups first and adds the entries afterwards. XCLAIM could
// not recreate consumers' times, nor pending entries that were deleted.
func streamPieces(key string, v *rdb.Value, _ int, yield func([]string) bool) bool {
	s := v.Stream
	id := func(id rdb.ID) string { return fmt.Sprintf("%d-%d", id.Millis, id.Seq) }
	if !yield([]string{"RESTORE", key, "0", groupsPayload(s)}) {
		return false
	}
	for _, e := range s.Entries {
		if !yield(append([]string{"XADD", key, id(e.ID)}, e.Fields...)) {
			return false
		}
	}
	return yield([]string{"XSETID", key, id(s.Last), "ENTRIESADDED", fmt.Sprint(s.Added), "MAXDELETEDID", id(s.Deleted)})
}

// groupsPayload returns the DUMP payload of an empty stream with the groups of s.
func groupsPayload(s *rdb.Stream) string {
	return string(rdb.Append(nil, &rdb.Value{Kind: rdb.StreamKind, Stream: &rdb.Stream{Groups: s.Groups}}))
}

func (o *Options) renameCommand(staging string, rec *rdb.Record) []string {
	if o.replaces(rec.DB, rec.Key) {
		return []string{"RENAME", staging, rec.Key}
	}
	return []string{"RENAMENX", staging, rec.Key}
}
