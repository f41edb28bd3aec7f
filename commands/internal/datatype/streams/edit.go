package streams

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
	"coordd/store/stream"
)

func xdel(tx *store.Tx, args []string) resp.Reply {
	s, err := tx.Stream(args[1])
	switch {
	case err != nil:
		return errs.FromStore(err)
	case s == nil:
		return resp.Int(0)
	}
	ids, refusal := parseIDs(args[2:])
	if refusal.IsError() {
		return refusal
	}
	s, _ = tx.MakeStream(args[1]) // it is a stream
	removed := int64(0)
	for _, id := range ids {
		if s.Remove(id) {
			removed++
		}
	}
	if removed > 0 {
		core.Notify(tx, core.StreamEvents, "xdel", args[1])
	}
	return resp.Int(removed)
}

func xsetID(tx *store.Tx, args []string) resp.Reply {
	last, ok := parseID(args[2], 0)
	if !ok {
		return errStreamID
	}
	added, deleted := int64(stream.Unknown), stream.ID{}
	for i := 3; i < len(args); i += 2 {
		switch {
		case handler.IsKeyword(args[i], "ENTRIESADDED") && i+1 < len(args):
			if added, ok = core.ParseInt(args[i+1]); !ok {
				return errs.NotInteger
			} else if added < 0 {
				return errEntriesAdded
			}
		case handler.IsKeyword(args[i], "MAXDELETEDID") && i+1 < len(args):
			if deleted, ok = parseID(args[i+1], 0); !ok {
				return errStreamID
			} else if last.Before(deleted) {
				return errSetIDDeleted
			}
		default:
			return errs.Syntax
		}
	}
	s, err := tx.Stream(args[1])
	switch {
	case err != nil:
		return errs.FromStore(err)
	case s == nil:
		return errs.NoSuchKey
	case last.Before(s.Deleted()):
		return errSetIDOldDeleted
	case s.Len() > 0 && last.Before(s.Top()):
		return errSetIDTop
	case added != stream.Unknown && added < int64(s.Len()):
		return errSetIDAdded
	}
	if added == stream.Unknown {
		added = s.Added()
	}
	if deleted == (stream.ID{}) {
		deleted = s.Deleted()
	}
	s, _ = tx.MakeStream(args[1]) // it is a stream
	s.SetID(last, added, deleted)
	core.Notify(tx, core.StreamEvents, "xsetid", args[1])
	return resp.OK
}
