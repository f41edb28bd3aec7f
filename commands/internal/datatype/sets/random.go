package sets

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

func spop(tx *store.Tx, args []string) resp.Reply {
	if len(args) > 3 {
		return errs.Syntax
	}
	if len(args) == 3 {
		return spopCount(tx, args)
	}
	if tx.Type(args[1]) == store.NoneType {
		return resp.Null
	}
	s, err := tx.MakeSet(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	m := s.At(tx.Intn(s.Len()))
	s.Remove(m)
	notifySPop(tx, args[1], s.Len())
	return resp.Bulk(m)
}

func spopCount(tx *store.Tx, args []string) resp.Reply {
	count, ok := core.ParseInt(args[2])
	if !ok || count < 0 {
		return errs.NotPositive
	}
	s, err := tx.SetOf(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	switch {
	case count == 0 || s == nil:
		return resp.Set()
	case count >= int64(s.Len()):
		all := allMembers(tx, s, resp.SetKind)
		tx.Delete(args[1])
		notifySPop(tx, args[1], 0)
		return all
	}
	s, _ = tx.MakeSet(args[1]) // it is a set
	popped := handler.NewReply(tx, resp.SetKind, int(count))
	for range count {
		m := s.At(tx.Intn(s.Len()))
		s.Remove(m)
		popped.AddBulk(m)
	}
	notifySPop(tx, args[1], s.Len())
	return popped.Reply()
}

func notifySPop(tx *store.Tx, key string, left int) {
	core.Notify(tx, core.SetEvents, "spop", key)
	core.NotifyIfEmpty(tx, key, left)
}

func srandMember(tx *store.Tx, args []string) resp.Reply {
	if len(args) > 3 {
		return errs.Syntax
	}
	if len(args) == 3 {
		return srandMembers(tx, args)
	}
	s, err := tx.SetOf(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if s == nil {
		return resp.Null
	}
	return resp.Bulk(s.At(tx.Intn(s.Len())))
}

func srandMembers(tx *store.Tx, args []string) resp.Reply {
	count, refusal := handler.ParseSampleCount(args[2])
	if refusal.IsError() {
		return refusal
	}
	s, err := tx.SetOf(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	switch {
	case s == nil:
		return resp.Array()
	case count >= int64(s.Len()):
		return allMembers(tx, s, resp.ArrayKind)
	}
	drawn, refusal := handler.Draw(tx, s.Len(), count, func(i int) int { return len(s.At(i)) })
	if refusal.IsError() {
		return refusal
	}
	replies := handler.NewReply(tx, resp.ArrayKind, len(drawn))
	for _, at := range drawn {
		replies.AddBulk(s.At(at))
	}
	return replies.Reply()
}
