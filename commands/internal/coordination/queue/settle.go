package queue

import (
	"math"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// isTicket reports whether an argument is a ticket in canonical form.
func isTicket(arg string) bool {
	n, ok := core.ParseInt(arg)
	return ok && n > 0
}

// ack replies with the number of items that it has removed. A delayed one needs FORCE, so that a
// worker which acknowledges after its own NACK does not lose it.
func ack(tx *store.Tx, args []string) resp.Reply {
	tickets, last := args[2:], args[len(args)-1]
	force := len(tickets) > 1 && handler.IsKeyword(last, "FORCE") && tx.FeatureVersion() >= features.V6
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
		if items, i, ok := hiddenItem(tx, args[1], ticket, force); ok {
			items.Remove(ticket)
			noteFinished(tx, args[1], i.job)
			done++
		}
	}
	if done > 0 {
		core.Notify(tx, core.ListEvents, "ack", args[1])
		addOutcomes(tx, args[1], outcomes{finished: uint64(done)})
		flow{tx, args[1]}.released()
	}
	return resp.Int(done)
}

// nackOptions holds the options of NACK.
type nackOptions struct {
	delay         int64 // ms
	untried, back bool
	reason        string
}

func parseNack(tx *store.Tx, args []string) (o nackOptions, refusal resp.Reply) {
	if tx.FeatureVersion() < features.V7 {
		return parseNackV6(tx, args)
	}
	hasReason := false
	for rest := args[3:]; len(rest) > 0; rest = rest[1:] {
		isUndecided := o.delay == 0 && !o.untried
		switch name, hasValue := rest[0], len(rest) > 1; {
		case handler.IsKeyword(name, "UNTRIED") && isUndecided:
			o.untried = true
		case handler.IsKeyword(name, "BACK") && !o.back:
			o.back = true
		case handler.IsKeyword(name, "ERROR") && hasValue && !hasReason:
			rest = rest[1:]
			o.reason, hasReason = rest[0], true
		case handler.IsKeyword(name, "DELAY") && hasValue && isUndecided:
			rest = rest[1:]
			if o.delay, refusal = parseDelay(tx, rest[0]); refusal.IsError() {
				return o, refusal
			}
		case handler.IsKeyword(name, "POSTPONE") && hasValue && isUndecided && tx.FeatureVersion() >= features.V8:
			rest, o.untried = rest[1:], true
			if o.delay, refusal = parseDelay(tx, rest[0]); refusal.IsError() {
				return o, errPostpone
			}
		default:
			return o, errs.Option("NACK", name)
		}
	}
	return o, resp.Reply{}
}

// parseNackV6 reads the options of feature versions up to 6, whose errors differ.
func parseNackV6(tx *store.Tx, args []string) (o nackOptions, refusal resp.Reply) {
	switch {
	case len(args) == 4 && handler.IsKeyword(args[3], "UNTRIED") && tx.FeatureVersion() >= features.V3:
		o.untried = true
	case len(args) == 5 && handler.IsKeyword(args[3], "DELAY"):
		o.delay, refusal = parseDelay(tx, args[4])
	case len(args) > 5 && handler.IsKeyword(args[3], "DELAY"):
		refusal = errs.Option("NACK", args[5])
	case len(args) != 3:
		refusal = errs.Option("NACK", args[3])
	}
	return o, refusal
}

func parseDelay(tx *store.Tx, arg string) (ms int64, refusal resp.Reply) {
	ms, ok := core.ParseInt(arg)
	if !ok || ms <= 0 || ms > math.MaxInt64-tx.Now() {
		return 0, errDelay
	}
	return ms, resp.Reply{}
}

func nack(tx *store.Tx, args []string) resp.Reply {
	o, refusal := parseNack(tx, args)
	if refusal.IsError() {
		return refusal
	}
	list, ticket := args[1], args[2]
	if !isTicket(ticket) {
		return errs.Ticket
	}
	items, i, ok := reservedItem(tx, list, ticket)
	if !ok {
		return resp.Int(0)
	}
	defer flow{tx, list}.released()
	f := newFailure(tx, ticket, i, o.reason)
	i.batched, i.alone, i.back = false, false, o.back
	switch {
	case o.untried && o.delay != 0 && !i.isExhausted() && !i.spared:
		// It was postponed, so it has run without a crash. But crashes that use no try must add up.
		i.history = history{tries: i.tries - 1}
	case o.untried:
		i.tries--
	default:
		i.history = history{tries: i.tries}
		logFailure(tx, list, f)
	}
	if o.delay == 0 || i.isExhausted() {
		items.Remove(ticket)
		requeue(tx, list, ticket, i, "nack", f)
		return resp.Int(1)
	}
	i.delayed = true
	if tx.FeatureVersion() >= features.V7 {
		i.since = tx.Now()
	}
	putItem(tx, items, ticket, i)
	items.SetMemberExpiry(ticket, tx.ExpiryIn(store.LogClock, o.delay))
	core.Notify(tx, core.ListEvents, "nack", list)
	return resp.Int(1)
}

func deadLetter(tx *store.Tx, args []string) resp.Reply {
	list, ticket, reason := args[1], args[2], ""
	switch {
	case len(args) == 5 && handler.IsKeyword(args[3], "ERROR"):
		reason = args[4]
	case len(args) != 3:
		return errs.Syntax
	}
	if !isTicket(ticket) {
		return errs.Ticket
	}
	name, _, refusal := deadLettersOf(tx, list)
	if refusal.IsError() {
		return refusal
	}
	items, i, ok := reservedItem(tx, list, ticket)
	if !ok {
		return resp.Int(0)
	}
	f := newFailure(tx, ticket, i, reason)
	items.Remove(ticket)
	dead, _ := tx.MakeList(name)
	pushDeadLetter(tx, list, dead, f)
	logFailure(tx, list, f)
	flow{tx, list}.released()
	return resp.Int(1)
}

func extend(tx *store.Tx, args []string) resp.Reply {
	alone := handler.IsKeyword(args[3], "ALONE") && tx.FeatureVersion() >= features.V7
	concurrent := handler.IsKeyword(args[3], "CONCURRENT") && tx.FeatureVersion() >= features.V8
	if !alone && !concurrent && !handler.IsKeyword(args[3], "PX") {
		return errs.Option("EXTEND", args[3])
	}
	px, ok := core.ParseInt(args[4])
	if !ok || px <= 0 || px > math.MaxInt64-tx.Now() {
		switch {
		case alone:
			return errAlone
		case concurrent:
			return errConcurrent
		}
		return errPX
	}
	if !isTicket(args[2]) {
		return errs.Ticket
	}
	items, i, ok := reservedItem(tx, args[1], args[2])
	if !ok {
		return resp.Int(0)
	}
	if alone || concurrent {
		i.batched, i.alone = false, alone && i.reports
		items.Put(args[2], i.encode())
	}
	items.SetMemberExpiry(args[2], tx.ExpiryIn(store.LeaseClock, px))
	core.Notify(tx, core.ListEvents, "extend", args[1])
	return resp.Int(1)
}
