package queue

import (
	"slices"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/glob"
	"coordd/commands/internal/coordination/listing"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// queueScan walks the registry, since a queue whose items are all reserved has no key.
func queueScan(tx *store.Tx, args []string) resp.Reply {
	args, full := listing.CutFull(tx, args)
	describe := func(tx *store.Tx, list string) []resp.Reply {
		items, _ := tx.Reserved().Hash(itemsPrefix + list)
		ready, _ := tx.List(list) // nil if the key has another type
		fields := queueCounts(tx, list, items, ready)
		r, _ := registrationOf(tx, list)
		if !full {
			return withPause(fields, r)
		}
		fields = append(fields, resp.Bulk("idle"), resp.Int(r.idle(tx)))
		if tx.FeatureVersion() >= features.V8 {
			fields = append(fields, r.fields()...)
		}
		if tx.FeatureVersion() >= features.V9 {
			control := flow{tx, list}
			fields = append(fields, resp.Bulk("ready-age"), resp.Int(readyAge(tx, ready)))
			fields = slices.Concat(fields, control.limits().fields(), control.pauseFields())
		}
		return fields
	}
	return listing.Keys{Command: "queuescan", Names: registeredQueues, Describe: describe}.Run(tx, args)
}

func (r registration) fields() []resp.Reply {
	paused := int64(0)
	if r.paused {
		paused = 1
	}
	return []resp.Reply{
		resp.Bulk("paused"), resp.Int(paused),
		resp.Bulk("finished"), resp.Int(int64(r.finished)),
		resp.Bulk("failed"), resp.Int(int64(r.failed)),
		resp.Bulk("dead-lettered"), resp.Int(int64(r.deadLettered)),
	}
}

func (l limits) fields() []resp.Reply {
	return []resp.Reply{
		resp.Bulk("rate"), resp.Int(l.rate),
		resp.Bulk("rate-period"), resp.Int(l.period),
		resp.Bulk("concurrency"), resp.Int(l.concurrency),
	}
}

func registeredQueues(tx *store.Tx, o handler.ScanOptions, visit func(string)) uint64 {
	names, _ := tx.Reserved().Hash(registryKey)
	return handler.ScanPage(tx, o, names.Scan, func(name, _ string) {
		if tx.Slots().Serves(name) {
			visit(name)
		}
	})
}

// reservedScan lists a queue's reserved and delayed items. MATCH applies to the worker.
func reservedScan(tx *store.Tx, args []string) resp.Reply {
	options, full := listing.CutFull(tx, args[1:])
	options, wanted, refusal := cutState(tx, options)
	if refusal.IsError() {
		return refusal
	}
	o, refusal := listing.Parse(options)
	if refusal.IsError() {
		return refusal
	}
	items, _ := tx.Reserved().Hash(itemsPrefix + args[1])
	if items == nil { // reservations outlive their list, whatever replaces it
		if _, err := tx.List(args[1]); err != nil {
			return errs.FromStore(err)
		}
	}
	workers := glob.NewMatcher(tx, o.Pattern)
	found := handler.NewReply(tx, resp.ArrayKind, 0)
	next := handler.ScanPage(tx, o, items.Scan, func(ticket, text string) {
		i := parseItem(text)
		state := i.state()
		if wanted != "" && state != wanted || !workers.Fits(i.worker) {
			return
		}
		id, _ := core.ParseInt(ticket)
		fields := []resp.Reply{
			resp.Bulk("ticket"), resp.Int(id),
			resp.Bulk("state"), resp.Bulk(state),
			resp.Bulk("worker"), resp.Bulk(i.worker),
			resp.Bulk("item"), resp.Bulk(i.value),
			resp.Bulk("tries"), resp.Int(int64(i.tries)),
			resp.Bulk("ttl"), resp.Int(handler.TimeLeft(tx.WallTime(items.MemberExpiry(ticket)), tx.Now(), 1)),
		}
		if full {
			fields = append(fields, resp.Bulk("age"), resp.Int(listing.Age(tx, i.since)))
		}
		if full && hasIdentities(tx) {
			fields = i.job.appendFields(fields)
		}
		found.Add(resp.Map(fields...))
	})
	return workers.Reply(handler.ScanReply(next, found.Reply().Elems))
}

// cutState removes the option STATE from the arguments of listing.Parse. state is "" without it.
func cutState(tx *store.Tx, args []string) (rest []string, state string, refusal resp.Reply) {
	rest, option := listing.CutOption(tx, args, "state", 2)
	if option == nil || tx.FeatureVersion() < features.V8 {
		return args, "", refusal
	}
	state = string(handler.AppendLower(nil, option[1]))
	if state != "reserved" && state != "delayed" {
		return nil, "", errState
	}
	return rest, state, refusal
}
