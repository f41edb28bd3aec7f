package queue

import (
	"slices"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/coordination/records"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// selections are those that QUEUERETRY and QUEUEDISCARD share.
const selections = "DELAYED ticket [ticket ...] | DEAD <COUNT n | TICKET ticket | ITEM item>"

// maxTakenBytes ends a call with COUNT early, so that large items do not stall the group.
const maxTakenBytes = 4 << 20

func queueRetry(tx *store.Tx, args []string) resp.Reply {
	list := args[1]
	if _, err := tx.List(list); err != nil {
		return errs.FromStore(err)
	}
	if handler.IsKeyword(args[2], "DELAYED") {
		return takeHidden(tx, list, args[3:], true, func(ticket string, i item) {
			l, _ := tx.MakeList(list)
			pushReturned(tx, list, l, ticket, i)
			core.Notify(tx, core.ListEvents, "delayed", list)
		})
	}
	letters, refusal := takeDead(tx, list, args[2:])
	if refusal.IsError() {
		return refusal
	}
	if len(letters) > 0 {
		l, _ := tx.MakeList(list)
		for _, letter := range letters {
			pushJob(tx, l, parseTag(letter.Tag).job, letter.Value)
		}
		core.Notify(tx, core.ListEvents, "lpush", list)
	}
	return resp.Int(int64(len(letters)))
}

func queueDiscard(tx *store.Tx, args []string) resp.Reply {
	list := args[1]
	takesReserved, delayed := tx.FeatureVersion() >= features.V8, handler.IsKeyword(args[2], "DELAYED")
	if delayed || takesReserved && handler.IsKeyword(args[2], "RESERVED") {
		defer flow{tx, list}.released()
		return takeHidden(tx, list, args[3:], delayed, func(string, item) { core.Notify(tx, core.ListEvents, "ack", list) })
	}
	selection := args[2:]
	finishes := len(selection) == 4 && handler.IsKeyword(selection[3], "FINISHED") && tx.FeatureVersion() >= features.V9
	if finishes {
		selection = selection[:3]
	}
	letters, refusal := takeDead(tx, list, selection)
	switch {
	case takesReserved && refusal.Str == errSelection.Str:
		return errDiscardSelection
	case refusal.IsError():
		return refusal
	}
	if finishes && len(letters) > 0 {
		for _, letter := range letters {
			noteFinished(tx, list, parseTag(letter.Tag).job)
		}
		addOutcomes(tx, list, outcomes{finished: uint64(len(letters))})
	}
	return resp.Int(int64(len(letters)))
}

// takeHidden removes the delayed items among some tickets, or the reserved ones, and replies with their number.
func takeHidden(tx *store.Tx, list string, tickets []string, delayed bool, use func(ticket string, i item)) resp.Reply {
	if slices.ContainsFunc(tickets, func(arg string) bool { return !isTicket(arg) }) {
		return errs.Ticket
	}
	taken := int64(0)
	for _, ticket := range tickets {
		if items, i, ok := hiddenItem(tx, list, ticket, true); ok && i.delayed == delayed {
			items.Remove(ticket)
			use(ticket, i)
			taken++
		}
	}
	return resp.Int(taken)
}

// takeDead removes the dead letters that the arguments from DEAD on select, and returns them oldest first.
func takeDead(tx *store.Tx, list string, selection []string) (letters []store.Item, refusal resp.Reply) {
	if len(selection) != 3 || !handler.IsKeyword(selection[0], "DEAD") {
		return nil, errSelection
	}
	name, dead, refusal := deadLettersOf(tx, list)
	if refusal.IsError() {
		return nil, refusal
	}
	log := deadFailuresOf(tx, name)
	var indexes []int // descending
	switch option, arg := selection[1], selection[2]; {
	case handler.IsKeyword(option, "COUNT"):
		n, ok := core.ParseInt(arg)
		if !ok || n < 1 || n > maxReserve {
			return nil, errReserveMost
		}
		indexes = oldest(dead, int(n))
	case handler.IsKeyword(option, "ITEM"):
		indexes = oldestEqual(dead, arg)
	case handler.IsKeyword(option, "TICKET"):
		if !isTicket(arg) {
			return nil, errs.Ticket
		}
		indexes = takeFailure(tx, log.Log, dead, arg)
	default:
		return nil, errSelection
	}
	if len(indexes) == 0 {
		return nil, resp.Reply{}
	}
	dead, _ = tx.MakeList(name)
	for _, i := range indexes {
		letters = append(letters, store.Item{Value: dead.At(i), Tag: dead.TagAt(i)})
		dead.Remove(i)
	}
	core.Notify(tx, core.ListEvents, "lrem", name)
	if dead.Len() == 0 {
		core.Notify(tx, core.GenericEvents, "del", name)
	} else {
		pruneDeadFailures(tx, log.Log, dead)
		log.index()
	}
	return letters, resp.Reply{}
}

// oldest returns the indexes of up to count dead letters.
func oldest(dead *store.List, count int) (indexes []int) {
	for i, bytes := dead.Len()-1, 0; i >= 0 && len(indexes) < count && bytes < maxTakenBytes; i-- {
		indexes = append(indexes, i)
		bytes += len(dead.At(i))
	}
	return indexes
}

// oldestEqual returns the index of one dead letter with a value, if there is any.
func oldestEqual(dead *store.List, value string) (indexes []int) {
	i := dead.Len()
	dead.RangeBack(0, dead.Len(), func(other string) bool {
		i--
		if other == value {
			indexes = []int{i}
		}
		return indexes == nil
	})
	return indexes
}

// takeFailure removes the failure with a ticket from log, and returns the index of its dead letter, if there is any.
func takeFailure(tx *store.Tx, log records.Log, dead *store.List, ticket string) (indexes []int) {
	id, _ := core.ParseInt(ticket)
	for i, at := range pairFailures(tx, log, dead, dead.Len()) {
		if at >= 0 && parseFailure(log.At(at)).ticket == uint64(id) {
			log.Remove(at)
			return []int{i}
		}
	}
	return nil
}
