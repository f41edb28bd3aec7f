package queue

import (
	"coordd/commands/internal/core"
	"coordd/commands/internal/errs"
	"coordd/resp"
	"coordd/store"
)

// queuePush is LPUSH for a producer that knows the list to be a queue. The items matter more than the
// registration, so a shortage of coordination state refuses only that.
func queuePush(tx *store.Tx, args []string) resp.Reply {
	list := args[1]
	l, err := tx.MakeList(list)
	if err != nil {
		return errs.FromStore(err)
	}
	for _, value := range args[2:] {
		l.PushFront(value)
	}
	length := l.Len()
	core.Notify(tx, core.ListEvents, "lpush", list)
	if !core.ShortageOf(tx).RefuseNewState().IsError() {
		register(tx, list)
	}
	return resp.Int(int64(length))
}
