package queue

import (
	"coordd/commands/internal/core"
	"coordd/commands/internal/errs"
	"coordd/resp"
	"coordd/store"
)

// IsPaused reports whether a list gives nothing to RESERVE. It changes nothing, so it suits every feature version.
func IsPaused(tx *store.Tx, list string) bool {
	text, _ := tx.Reserved().PeekField(registryKey, list)
	return parseRegistration(text).paused
}

// queuePause replies 1 unless the queue is paused already. The name need not be a queue yet.
func queuePause(tx *store.Tx, args []string) resp.Reply {
	list := args[1]
	if _, err := tx.List(list); err != nil {
		return errs.FromStore(err)
	}
	r, registered := registrationOf(tx, list)
	if r.paused {
		return resp.Int(0)
	}
	if refusal := core.ShortageOf(tx).RefuseNewState(); refusal.IsError() && !registered {
		return refusal
	}
	r.paused = true
	putRegistration(tx, list, r.usedNow(tx), registryTimeout)
	core.Notify(tx, core.ListEvents, "pause", list)
	return resp.Int(1)
}

// queueResume replies 1 if the queue was paused.
func queueResume(tx *store.Tx, args []string) resp.Reply {
	list := args[1]
	r, _ := registrationOf(tx, list)
	if !r.paused {
		return resp.Int(0)
	}
	r.paused = false
	putRegistration(tx, list, r.usedNow(tx), registryTimeout)
	if tx.Type(list) == store.ListType {
		l, _ := tx.MakeList(list)
		l.Touch() // for the blocked workers
	}
	core.Notify(tx, core.ListEvents, "resume", list)
	return resp.Int(1)
}
