package queue

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/coordination/records"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/internal/hiddenkey"
	"coordd/resp"
	"coordd/store"
)

// A queue's registration says whether it is paused. From feature version 9, a field of its flow says since when and
// why, and expires when the pause should end.

// pauseOptions holds the options of QUEUEPAUSE.
type pauseOptions struct {
	reason    string
	hasReason bool
	px        int64 // ms; 0: until QUEUERESUME
}

func parsePause(options []string) (o pauseOptions, refusal resp.Reply) {
	for ; len(options) > 0; options = options[2:] {
		switch hasValue := len(options) > 1; {
		case handler.IsKeyword(options[0], "REASON") && hasValue && !o.hasReason:
			o.reason, o.hasReason = options[1], true
		case handler.IsKeyword(options[0], "PX") && hasValue && o.px == 0:
			var ok bool
			if o.px, ok = parseMillis(options[1]); !ok {
				return o, errPXYears
			}
		default:
			return o, errs.Syntax
		}
	}
	return o, resp.Reply{}
}

// queuePause replies 1 unless the queue is paused already. The name need not be a queue yet.
func queuePause(tx *store.Tx, args []string) resp.Reply {
	list, hasDetails := args[1], tx.FeatureVersion() >= features.V9
	if !hasDetails && len(args) > 2 {
		return errs.Arity("queuepause")
	}
	o, refusal := parsePause(args[2:])
	if refusal.IsError() {
		return refusal
	}
	if _, err := tx.List(list); err != nil {
		return errs.FromStore(err)
	}
	r, registered := registrationOf(tx, list)
	if refusal := core.ShortageOf(tx).RefuseNewState(); refusal.IsError() && !registered {
		return refusal
	}
	if hasDetails {
		flow{tx, list}.describePause(o, !r.paused)
	}
	if r.paused {
		return resp.Int(0)
	}
	r.paused = true
	putRegistration(tx, list, r.usedNow(tx), registryTimeout)
	core.Notify(tx, core.ListEvents, "pause", list)
	return resp.Int(1)
}

// pause returns the zero value if the queue is not paused, or was paused at feature version 8.
func (f flow) pause() records.Record {
	if text := f.get(pauseField); text != "" {
		return records.Parse(text)
	}
	return records.Record{}
}

// describePause replaces the end of a pause. One that is not new keeps its time, and its reason unless o has one.
func (f flow) describePause(o pauseOptions, isNew bool) {
	p := f.pause()
	if isNew {
		p.Time = f.tx.Now()
	}
	if o.hasReason {
		p.Reason = o.reason
	}
	fields := f.open()
	fields.Set(pauseField, p.Encode())
	if o.px != 0 {
		fields.SetMemberExpiry(pauseField, f.tx.ExpiryIn(store.LogClock, o.px))
	}
}

// pauseFields are those of QUEUESCAN.
func (f flow) pauseFields() []resp.Reply {
	var until int64
	if fields, _ := f.tx.Reserved().Hash(hiddenkey.FlowPrefix + f.list); fields != nil {
		until = f.tx.WallTime(fields.MemberExpiry(pauseField))
	}
	p := f.pause()
	return []resp.Reply{
		resp.Bulk("pause-reason"), resp.Bulk(p.Reason),
		resp.Bulk("pause-since"), resp.Int(p.Time),
		resp.Bulk("pause-until"), resp.Int(until),
	}
}

// queueResume replies 1 if the queue was paused.
func queueResume(tx *store.Tx, args []string) resp.Reply {
	f := flow{tx, args[1]}
	if f.get(pauseField) != "" {
		f.open().Remove(pauseField)
	}
	if resume(tx, f.list) {
		return resp.Int(1)
	}
	return resp.Int(0)
}

// resume reports whether the queue was paused.
func resume(tx *store.Tx, list string) bool {
	r, _ := registrationOf(tx, list)
	if !r.paused {
		return false
	}
	r.paused = false
	putRegistration(tx, list, r.usedNow(tx), registryTimeout)
	wakeWorkers(tx, list)
	core.Notify(tx, core.ListEvents, "resume", list)
	return true
}
