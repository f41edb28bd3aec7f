package queue

import (
	"math"
	"strconv"

	"coordd/commands/internal/coordination/listing"
	"coordd/commands/internal/core"
	"coordd/commands/internal/errs"
	"coordd/commands/internal/handler"
	"coordd/commands/trait"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// Specs are the queue commands.
var Specs = handler.WithUsage([]core.Spec{
	{
		Name: "ack", Arity: -3, Flags: core.Write | core.Fast, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"list"}, Since: "coordd", Data: ack,
		Syntax:  "list ticket [ticket ...] [FORCE]",
		Summary: "Acknowledges reserved items and removes them permanently. FORCE also removes items that NACK has delayed.",
	},
	{
		Name: "extend", Arity: 5, Flags: core.Write | core.Fast, Traits: trait.Renews, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"list"}, Since: "coordd", Data: extend,
		Renewal:    &core.Renewal{TTLAt: 4, Lost: handler.MemberLost},
		EarlySince: func([]string) int { return store.FeatureV5 },
		Syntax:     "list ticket PX ms [EARLY]",
		Summary:    "Resets the timeout of a reservation.",
	},
	{
		Name: "nack", Arity: -3, Flags: core.Write | core.Fast, Traits: trait.AddsData, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"list"}, Since: "coordd", Data: nack,
		Syntax:  "list ticket [DELAY ms | UNTRIED]",
		Summary: "Returns a reserved item to its queue, immediately or after a delay. UNTRIED does not count the delivery.",
	},
	{
		Name: "queueinfo", Arity: 2, Flags: core.Read | core.NonDeterministic, Keys: core.OneKey, Categories: []string{"list"}, Since: "coordd", Data: queueInfo,
		Syntax:  "list",
		Summary: "Counts a queue's ready, reserved, delayed, dead-lettered and scheduled items.",
	},
	{
		Name: "queuescan", Arity: -2, Flags: listing.Flags, Traits: trait.Listing, Categories: []string{"list"}, Since: "coordd", Data: queueScan.Run,
		Syntax:  "cursor [MATCH pattern] [COUNT count]",
		Summary: "Iterates over the queues, with their item counts.",
	},
	{
		Name: "reserve", Arity: -5, Flags: core.Write | core.Fast | core.Blocking, Unbounded: core.HasOption(5, "COUNT", "MAXTRIES"), Traits: trait.AwaitsData | trait.Acquires, Keys: core.OneKey, Categories: []string{"list"}, Since: "coordd", Data: reserve,
		Syntax:  "list worker PX ms [BLOCK ms] [COUNT n] [MAXTRIES n]",
		Summary: "Reserves items from a list. Items not acknowledged in time return to the same key, even if the list was deleted or renamed. BLOCK waits for an item (0: no timeout).",
	},
	{
		Name: "reservedscan", Arity: -3, Flags: listing.Flags, Keys: core.OneKey, Categories: []string{"list"}, Since: "coordd", Data: reservedScan,
		Syntax:  "list cursor [MATCH pattern] [COUNT count]",
		Summary: "Iterates over a queue's reserved and delayed items, with their workers.",
	},
	{
		Name: "schedule", Arity: -5, Flags: core.Write | core.Fast | core.DenyOOM | core.SinceV3, Traits: trait.AddsData | trait.NamesZone, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"list"}, Since: "coordd", Data: schedule,
		Syntax:  scheduleUsage.Syntax,
		Summary: "Pushes an item to a list later, once or repeatedly.",
	},
	{
		Name: "schedulescan", Arity: -3, Flags: listing.Flags | core.SinceV3, Keys: core.OneKey, Categories: []string{"list"}, Since: "coordd", Data: scheduleScan,
		Syntax:  "list cursor [MATCH pattern] [COUNT count] [WITHDUE | SORTED]",
		Summary: "Iterates over a queue's scheduled items.",
	},
	{
		Name: "unschedule", Arity: 3, Flags: core.Write | core.Fast | core.SinceV3, Keys: core.OneKey, KeyMode: core.KeyDelete, Categories: []string{"list"}, Since: "coordd", Data: unschedule,
		Syntax:  "list id",
		Summary: "Cancels a scheduled item.",
	},
	{
		Name: logcmd.PauseRepeats, Arity: 2, Flags: core.Write | core.Internal | core.SinceV3, Since: "coordd", Data: pauseRepeats,
		Summary: "Pauses or resumes the repeating items of a group.",
	},
})

// reservation holds the arguments of RESERVE.
type reservation struct {
	list, worker string
	px           int64 // ms
	blocks       bool
	block        int64 // ms; 0: forever
	counted      bool
	count        int64
	most         uint64 // tries; 0: no limit
}

// parseReserve reads RESERVE's arguments at log time now (ms).
func parseReserve(args []string, now int64) (r reservation, refusal resp.Reply) {
	r = reservation{list: args[1], worker: args[2], count: 1}
	if r.worker == "" {
		return r, errWorker
	}
	for rest := args[3:]; len(rest) > 0; rest = rest[2:] {
		if len(rest) == 1 {
			return r, errs.Option("RESERVE", rest[0])
		}
		n, ok := handler.ParseInt(rest[1])
		switch {
		case handler.IsKeyword(rest[0], "PX") && r.px == 0:
			if r.px = n; !ok || n <= 0 || n > math.MaxInt64-now {
				return r, errPX
			}
		case handler.IsKeyword(rest[0], "BLOCK") && !r.blocks:
			if r.blocks, r.block = true, n; !ok || n < 0 {
				return r, errBlockMillis
			}
		case handler.IsKeyword(rest[0], "COUNT") && !r.counted:
			if r.counted, r.count = true, n; !ok || n < 1 || n > maxReserve {
				return r, errReserveMost
			}
		case handler.IsKeyword(rest[0], "MAXTRIES") && r.most == 0:
			if r.most = uint64(n); !ok || n < 1 {
				return r, errReserveTry
			}
		default:
			return r, errs.Option("RESERVE", rest[0])
		}
	}
	switch _, named := core.DeadLetterKey(r.list); {
	case r.px == 0:
		return r, errReserve
	case r.most != 0 && !named:
		return r, errDeadName
	}
	return r, resp.Reply{}
}

// maxReserve bounds the work of one RESERVE.
const maxReserve = 10_000

// reserve replies with a ticket, the value and the delivery count, or with COUNT an
// array of those. An item that has used up its tries is dead-lettered and skipped.
func reserve(tx *store.Tx, args []string) resp.Reply {
	r, refusal := parseReserve(args, tx.Now())
	if refusal.IsError() {
		return refusal
	}
	if refusal := core.ShortageOf(tx).RefuseNewState(); refusal.IsError() {
		return refusal
	}
	register(tx, r.list)
	// Requeue expired items before taking any.
	if _, err := tx.Reserved().Hash(itemsPrefix + r.list); err != nil {
		return errs.FromStore(err)
	}
	l, err := tx.List(r.list)
	switch {
	case err != nil:
		return errs.FromStore(err)
	case l == nil:
		return resp.NullArray
	}
	l, _ = tx.MakeList(r.list)
	items := handler.NewValues(tx, 1)
	takeItems(tx, r, l, func(i item) { items.Add(reserveItem(tx, r, i)) })
	taken := items.Reply().Elems
	if len(taken) > 1 && isolates(tx, r.most) {
		markBatched(tx, r, strconv.FormatInt(taken[0].Elems[0].Int, 10))
	}
	if len(taken) > 0 {
		core.Notify(tx, core.ListEvents, "reserve", r.list)
	}
	if l.Len() == 0 {
		core.Notify(tx, core.GenericEvents, "del", r.list)
	}
	switch {
	case len(taken) == 0:
		return resp.NullArray
	case r.counted:
		return resp.Array(taken...)
	}
	return taken[0]
}

// reserveItem hides an item under a new, increasing ticket.
func reserveItem(tx *store.Tx, r reservation, i item) resp.Reply {
	tx.Account().Allocate(len(i.value)) // the reply keeps the original
	id := tx.NextToken()
	ticket := strconv.FormatUint(id, 10)
	items, _ := tx.Reserved().MakeHash(itemsPrefix + r.list)
	putItem(tx, items, ticket, i)
	items.SetMemberExpiry(ticket, core.HoldExpiry(tx, r.px))
	return resp.Array(resp.Int(int64(id)), resp.Bulk(i.value), resp.Int(int64(i.tries)))
}

// markBatched updates the first item of a batch, which was reserved before it had company.
func markBatched(tx *store.Tx, r reservation, ticket string) {
	items, i, _ := reservedItem(tx, r.list, ticket)
	i.batched = true
	items.Put(ticket, i.encode())
}

// reservedItem looks up a ticket. If it has expired, ok is false and items is nil.
func reservedItem(tx *store.Tx, list, ticket string) (items *store.Hash, i item, ok bool) {
	return hiddenItem(tx, list, ticket, false)
}

// hiddenItem is reservedItem that can also find a delayed item.
func hiddenItem(tx *store.Tx, list, ticket string, orDelayed bool) (items *store.Hash, i item, ok bool) {
	found, err := tx.Reserved().Hash(itemsPrefix + list)
	if err != nil || found == nil {
		return nil, i, false
	}
	text, ok := found.Get(ticket)
	if !ok {
		return nil, i, false
	}
	if i = parseItem(text); i.delayed && !orDelayed {
		return nil, i, false
	}
	items, _ = tx.Reserved().MakeHash(itemsPrefix + list)
	return items, i, true
}

// isTicket reports whether an argument is a ticket in canonical form.
func isTicket(arg string) bool {
	n, ok := handler.ParseInt(arg)
	return ok && n > 0
}

// ack replies with the number of items that it has removed. A delayed one needs FORCE, so that a
// worker which acknowledges after its own NACK does not lose it.
func ack(tx *store.Tx, args []string) resp.Reply {
	tickets, last := args[2:], args[len(args)-1]
	force := len(tickets) > 1 && handler.IsKeyword(last, "FORCE") && tx.FeatureVersion() >= store.FeatureV6
	if force {
		tickets = tickets[:len(tickets)-1]
	}
	for _, ticket := range tickets {
		if !isTicket(ticket) {
			return errs.Ticket
		}
	}
	done := int64(0)
	for _, ticket := range tickets {
		if items, _, ok := hiddenItem(tx, args[1], ticket, force); ok {
			items.Remove(ticket)
			done++
		}
	}
	if done > 0 {
		core.Notify(tx, core.ListEvents, "ack", args[1])
	}
	return resp.Int(done)
}

func nack(tx *store.Tx, args []string) resp.Reply {
	delay, untried := int64(0), false
	switch {
	case len(args) == 4 && handler.IsKeyword(args[3], "UNTRIED") && tx.FeatureVersion() >= store.FeatureV3:
		untried = true
	case len(args) == 5 && handler.IsKeyword(args[3], "DELAY"):
		var ok bool
		if delay, ok = handler.ParseInt(args[4]); !ok || delay <= 0 || delay > math.MaxInt64-tx.Now() {
			return errDelay
		}
	case len(args) > 5 && handler.IsKeyword(args[3], "DELAY"):
		return errs.Option("NACK", args[5])
	case len(args) != 3:
		return errs.Option("NACK", args[3])
	}
	list, ticket := args[1], args[2]
	if !isTicket(ticket) {
		return errs.Ticket
	}
	items, i, ok := reservedItem(tx, list, ticket)
	if !ok {
		return resp.Int(0)
	}
	if i.batched, i.suspect = false, i.suspect && untried; untried {
		i.tries--
	}
	if delay == 0 || i.maxTries != 0 && i.tries >= i.maxTries {
		items.Remove(ticket)
		requeue(tx, list, ticket, i, "nack")
		return resp.Int(1)
	}
	i.delayed = true
	putItem(tx, items, ticket, i)
	items.SetMemberExpiry(ticket, tx.ExpiryIn(store.LogClock, delay))
	core.Notify(tx, core.ListEvents, "nack", list)
	return resp.Int(1)
}

func extend(tx *store.Tx, args []string) resp.Reply {
	if !handler.IsKeyword(args[3], "PX") {
		return errs.Option("EXTEND", args[3])
	}
	px, ok := handler.ParseInt(args[4])
	if !ok || px <= 0 || px > math.MaxInt64-tx.Now() {
		return errPX
	}
	if !isTicket(args[2]) {
		return errs.Ticket
	}
	items, _, ok := reservedItem(tx, args[1], args[2])
	if !ok {
		return resp.Int(0)
	}
	items.SetMemberExpiry(args[2], tx.ExpiryIn(store.LeaseClock, px))
	core.Notify(tx, core.ListEvents, "extend", args[1])
	return resp.Int(1)
}

// queueInfo counts items by state. next-ms is the time until the next hidden item is
// due, or -1. scheduled is left out while it is 0, so that queues without any reply as in 0.2.0.
func queueInfo(tx *store.Tx, args []string) resp.Reply {
	items, _ := tx.Reserved().Hash(itemsPrefix + args[1]) // first, because it requeues expired items
	ready, err := tx.List(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	return resp.Map(queueCounts(tx, args[1], items, ready)...)
}

func queueCounts(tx *store.Tx, list string, items *store.Hash, ready *store.List) []resp.Reply {
	name, _ := core.DeadLetterKey(list)
	tx.Need(store.NeedsKey, name)
	dead, err := tx.List(name)
	if err != nil {
		dead = nil
	}
	var delayed int64
	tx.UsingDerived(func() {
		stored, _ := tx.Reserved().Hash(itemsPrefix + list)
		delayed = int64(len(delayedIn(stored)))
	})
	reserved, next := int64(items.Len())-delayed, tx.NextFieldExpiry(items)
	scheduled := scheduledIn(tx, list)
	if due := tx.NextFieldExpiry(scheduled); due != 0 && (next == 0 || due < next) {
		next = due
	}
	if next == 0 || next == math.MaxInt64 {
		next = -1
	} else {
		next = max(0, next-tx.Now())
	}
	counts := []resp.Reply{
		resp.Bulk("ready"), resp.Int(int64(ready.Len())),
		resp.Bulk("reserved"), resp.Int(reserved),
		resp.Bulk("delayed"), resp.Int(delayed),
		resp.Bulk("dead"), resp.Int(int64(dead.Len())),
		resp.Bulk("dead-list"), resp.Bulk(name),
		resp.Bulk("next-ms"), resp.Int(next),
	}
	if scheduled.Len() > 0 {
		counts = append(counts, resp.Bulk("scheduled"), resp.Int(int64(scheduled.Len())))
	}
	return counts
}

// BlockTimeout reports whether a RESERVE blocks, and for how long.
func BlockTimeout(args []string) (ms int64, waits bool, refusal resp.Reply) {
	r, refusal := parseReserve(args, 0)
	return r.block, r.blocks, refusal
}
