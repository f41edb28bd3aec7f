package queue

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

const (
	maxIDBytes = 256
	// defaultIDMillis outlasts the 30 tries of the client packages.
	defaultIDMillis = 24 * 3600_000
)

// queuePush is LPUSH for a producer that knows the list to be a queue.
func queuePush(tx *store.Tx, args []string) resp.Reply {
	list := args[1]
	l, err := tx.MakeList(list)
	if err != nil {
		return errs.FromStore(err)
	}
	for _, value := range args[2:] {
		var j job
		if hasIdentities(tx) {
			j = pushedJob(tx, list)
		}
		pushJob(tx, l, j, value)
	}
	length := l.Len()
	announcePush(tx, list)
	return resp.Int(int64(length))
}

// queuePushNX pushes one item with a chosen ID, and replies 0 instead if the queue still keeps that ID.
func queuePushNX(tx *store.Tx, args []string) resp.Reply {
	list, id, value, ms := args[1], args[2], args[3], int64(defaultIDMillis)
	switch {
	case len(args) == 6 && handler.IsKeyword(args[4], "PX"):
		var ok bool
		if ms, ok = parseMillis(args[5]); !ok {
			return errPXYears
		}
	case len(args) != 4:
		return errs.Syntax
	}
	if id == "" || len(id) > maxIDBytes {
		return errJobID
	}
	if _, err := tx.List(list); err != nil {
		return errs.FromStore(err)
	}
	ids := chosenIDsOf(tx, list)
	if _, taken := ids.get(id); taken {
		return resp.Int(0)
	}
	j := job{enqueued: max(tx.Now(), 1), chosen: id}
	ids.add(j, ms)
	l, _ := tx.MakeList(list)
	pushJob(tx, l, j, value)
	announcePush(tx, list)
	return resp.Int(1)
}

// parseMillis reads a time from 1 ms to 100 years.
func parseMillis(arg string) (ms int64, ok bool) {
	ms, ok = core.ParseInt(arg)
	return ms, ok && ms > 0 && ms <= maxScheduleMillis
}

// announcePush follows a push. The items matter more than the registration, so a shortage of coordination
// state refuses only that.
func announcePush(tx *store.Tx, list string) {
	core.Notify(tx, core.ListEvents, "lpush", list)
	if !core.ShortageOf(tx).RefuseNewState().IsError() {
		register(tx, list)
	}
}
