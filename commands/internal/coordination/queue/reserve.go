package queue

import (
	"math"
	"strconv"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// reservation holds the arguments of RESERVE.
type reservation struct {
	list, worker     string
	px               int64 // ms
	blocks           bool
	block            int64 // ms; 0: forever
	counted          bool
	count            int64
	maxTries         uint64 // 0: no limit
	concurrent, back bool
	suspects         bool
	crashes, withID  bool
}

// parseReserve reads RESERVE's arguments at log time now (ms).
func parseReserve(args []string, now int64, version int) (r reservation, refusal resp.Reply) {
	r = reservation{list: args[1], worker: args[2], count: 1}
	if r.worker == "" {
		return r, errWorker
	}
	for rest := args[3:]; len(rest) > 0; {
		if version >= features.V7 && r.setFlag(rest[0], version) {
			rest = rest[1:]
			continue
		}
		if len(rest) == 1 {
			return r, errs.Option("RESERVE", rest[0])
		}
		if refusal := r.setOption(rest[0], rest[1], now); refusal.IsError() {
			return r, refusal
		}
		rest = rest[2:]
	}
	switch {
	case r.px == 0:
		return r, errReserve
	case r.maxTries != 0 && !hasDeadLetterKey(r.list):
		return r, errDeadName
	case r.suspects && r.crashes:
		return r, errCrashRules
	}
	return r, resp.Reply{}
}

func hasDeadLetterKey(list string) bool {
	_, ok := core.DeadLetterKey(list)
	return ok
}

// setFlag reports whether an argument is an option without a value that was not given before.
func (r *reservation) setFlag(name string, version int) bool {
	switch {
	case handler.IsKeyword(name, "CONCURRENT") && !r.concurrent:
		r.concurrent = true
	case handler.IsKeyword(name, "BACK") && !r.back:
		r.back = true
	case handler.IsKeyword(name, "SUSPECTS") && !r.suspects && version >= features.V8:
		r.suspects = true
	case handler.IsKeyword(name, "CRASHES") && !r.crashes && version >= features.V9:
		r.crashes = true
	case handler.IsKeyword(name, "WITHID") && !r.withID && version >= features.V9:
		r.withID = true
	default:
		return false
	}
	return true
}

func (r *reservation) setOption(name, value string, now int64) (refusal resp.Reply) {
	n, ok := core.ParseInt(value)
	switch {
	case handler.IsKeyword(name, "PX") && r.px == 0:
		r.px = n
		if !ok || n <= 0 || n > math.MaxInt64-now {
			return errPX
		}
	case handler.IsKeyword(name, "BLOCK") && !r.blocks:
		r.blocks, r.block = true, n
		if !ok || n < 0 {
			return errBlockMillis
		}
	case handler.IsKeyword(name, "COUNT") && !r.counted:
		r.counted, r.count = true, n
		if !ok || n < 1 || n > maxReserve {
			return errReserveMost
		}
	case handler.IsKeyword(name, "MAXTRIES") && r.maxTries == 0:
		r.maxTries = uint64(n)
		if !ok || n < 1 {
			return errReserveTry
		}
	default:
		return errs.Option("RESERVE", name)
	}
	return resp.Reply{}
}

const (
	// maxReserve bounds the work of one RESERVE.
	maxReserve = 10_000
	// maxConcurrentBytes bounds the items in a reply with CONCURRENT, unless there is only one. A worker
	// asks for all its free handlers without knowing the items' size, and ONCE keeps the reply.
	maxConcurrentBytes = 1 << 20
)

// reserve replies with a ticket, the value and the delivery count, or with COUNT an
// array of those. An item that has used up its tries is dead-lettered and skipped.
func reserve(tx *store.Tx, args []string) resp.Reply {
	r, refusal := parseReserve(args, tx.Now(), tx.FeatureVersion())
	if refusal.IsError() {
		return refusal
	}
	if refusal := core.ShortageOf(tx).RefuseNewState(); refusal.IsError() {
		return refusal
	}
	queue := registerWorker(tx, r.list)
	// Requeue expired items before taking any.
	if _, err := tx.Reserved().Hash(itemsPrefix + r.list); err != nil {
		return errs.FromStore(err)
	}
	l, err := tx.List(r.list)
	switch {
	case err != nil:
		return errs.FromStore(err)
	case queue.paused:
		return resp.NullArray
	case queue.unreported != "" && (r.suspects || r.crashes) && r.maxTries != 0:
		if ticket, report, ok := takeReport(tx, r.list); ok {
			return r.reply([]resp.Reply{r.describe(ticket, report, givenUp)})
		}
	}
	if l == nil {
		return resp.NullArray
	}
	control := flow{tx, r.list}
	limits := control.limits()
	if r.count = control.admit(limits, r.count); r.count == 0 {
		return resp.NullArray
	}
	l, _ = tx.MakeList(r.list)
	items := handler.NewValues(tx, 1)
	takeItems(tx, r, l, func(i item) { items.Add(reserveItem(tx, r, i)) })
	taken := items.Reply().Elems
	control.delivered(limits, len(taken))
	if len(taken) > 1 && r.isolates(tx) {
		markBatched(tx, r, strconv.FormatInt(taken[0].Elems[0].Int, 10))
	}
	if len(taken) > 0 {
		core.Notify(tx, core.ListEvents, "reserve", r.list)
	}
	if l.Len() == 0 {
		core.Notify(tx, core.GenericEvents, "del", r.list)
	}
	return r.reply(taken)
}

// findsNothing reports whether a queue is empty, and has no need to record that a worker has asked.
func findsNothing(tx *store.Tx, args []string) bool {
	queue, _ := registrationOf(tx, args[1])
	return handler.KeyIsAbsent(tx, args) && isRecent(tx, queue.asked) && queue.unreported == ""
}

// isolates reports whether an item that times out beside others is delivered alone afterwards.
func (r reservation) isolates(tx *store.Tx) bool { return isolates(tx, r.maxTries) && !r.crashes }

func (r reservation) reply(taken []resp.Reply) resp.Reply {
	switch {
	case len(taken) == 0:
		return resp.NullArray
	case r.counted:
		return resp.Array(taken...)
	}
	return taken[0]
}

// takeItems pops up to count items for delivery, and dead-letters those that have no try left.
func takeItems(tx *store.Tx, r reservation, l *store.List, deliver func(item)) {
	bytes := 0
	for taken := int64(0); taken < r.count && l.Len() > 0; {
		first := peek(tx, r.list, l)
		tooLarge := r.concurrent && bytes+len(first.value) > maxConcurrentBytes
		if taken > 0 && (first.suspect || tooLarge) {
			return
		}
		first.pop(tx, r.list, l)
		i := item{history: first.history, maxTries: r.maxTries, worker: r.worker, value: first.value, job: first.job}
		if i.isExhausted() {
			ticket := strconv.FormatUint(tx.NextToken(), 10)
			i = i.identified(tx, r.list, ticket)
			requeue(tx, r.list, ticket, i, "", newFailure(tx, ticket, i, reasonNoTries))
			continue
		}
		i.tries++
		i.batched = (taken > 0 || r.concurrent) && r.isolates(tx)
		i.back, i.reports, i.spared = r.back, r.suspects, r.crashes
		if tx.FeatureVersion() >= features.V7 {
			i.since = tx.Now()
		}
		deliver(i)
		if i.suspect {
			return
		}
		taken++
		bytes += len(i.value)
	}
}

// reserveItem hides an item under a new, increasing ticket.
func reserveItem(tx *store.Tx, r reservation, i item) resp.Reply {
	tx.Account().Allocate(len(i.value)) // the reply keeps the original
	id := tx.NextToken()
	ticket := strconv.FormatUint(id, 10)
	i = i.identified(tx, r.list, ticket)
	items, _ := tx.Reserved().MakeHash(itemsPrefix + r.list)
	putItem(tx, items, ticket, i)
	items.SetMemberExpiry(ticket, core.HoldExpiry(tx, r.px))
	if i.mustRunAlone() && !r.crashes {
		return r.describe(id, i, runAlone)
	}
	return r.describe(id, i, runFreely)
}

// describe returns one item of the reply.
func (r reservation) describe(ticket uint64, i item, how int64) resp.Reply {
	const mostElements = 6
	reply := append(make([]resp.Reply, 0, mostElements), resp.Int(int64(ticket)), resp.Bulk(i.value), resp.Int(int64(i.tries))) // on the stack
	if r.concurrent || r.suspects || r.crashes {
		reply = append(reply, resp.Int(how))
	}
	if r.withID {
		reply = append(reply, resp.Bulk(i.job.id()), resp.Int(i.job.enqueued))
	}
	return resp.Array(append([]resp.Reply(nil), reply...)...)
}

// markBatched updates the first item of a batch, which was reserved before it had company.
func markBatched(tx *store.Tx, r reservation, ticket string) {
	items, i, _ := reservedItem(tx, r.list, ticket)
	i.batched = true
	items.Put(ticket, i.encode())
}

// BlockTimeout reports whether a RESERVE blocks, and for how long.
func BlockTimeout(args []string) (ms int64, waits bool, refusal resp.Reply) {
	r, refusal := parseReserve(args, 0, features.Latest)
	return r.block, r.blocks, refusal
}
