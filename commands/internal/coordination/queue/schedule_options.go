package queue

import (
	"cmp"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/coordination/calendar"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/internal/resputil"
	"coordd/internal/syntax"
	"coordd/resp"
	"coordd/store"
)

var scheduleUsage = syntax.NewUsage("schedule",
	"list item <DELAY ms | AT unix-time-milliseconds | CRON expression [TZ zone]> [EVERY ms] [ID id] [SKIPIFPENDING]", nil)

// scheduleHead is the number of arguments before the options of SCHEDULE.
const scheduleHead = 3

// scheduling holds the arguments of SCHEDULE.
type scheduling struct {
	scheduled
	timed bool // DELAY or AT was given
	clock store.Clock
	delay int64 // ms; negative if AT is in the past
	id    string

	version int // the feature version
}

// errTime is the reply if the time of the first push is missing, or is given twice.
func (o *scheduling) errTime() resp.Reply {
	const text = "ERR exactly one of DELAY, AT and CRON must be given"
	switch {
	case o.version < features.V6:
		return errScheduleTimeV5
	case o.every != 0 && !o.timed:
		return scheduleUsage.At(o.version).Error(text + ": EVERY needs DELAY or AT for its first push")
	}
	return scheduleUsage.At(o.version).Error(text)
}

func parseSchedule(tx *store.Tx, args []string) (o scheduling, refusal resp.Reply) {
	o.value = args[2]
	o.version = tx.FeatureVersion()
	v4 := tx.FeatureVersion() >= features.V4
	for options := args[scheduleHead:]; len(options) > 0; options = options[1:] {
		name := options[0]
		if v4 && handler.IsKeyword(name, "SKIPIFPENDING") {
			o.skipIfPending = true
			continue
		}
		options = options[1:]
		switch {
		case len(options) == 0:
			refusal = errs.Option("SCHEDULE", name)
		case v4 && handler.IsKeyword(name, "CRON") && o.expression == "":
			parse := calendar.Parse
			if tx.FeatureVersion() == features.V4 {
				parse = calendar.ParseV4
			}
			var err error
			o.cron, err = parse(options[0])
			o.expression, refusal = options[0], invalid("CRON expression", err)
		case v4 && handler.IsKeyword(name, "TZ") && o.zone == "":
			_, err := calendar.ParseZone(options[0])
			o.zone, refusal = options[0], invalid("TZ", err)
		default:
			refusal = o.set(name, options[0], tx.Now())
		}
		if refusal.IsError() {
			return o, refusal
		}
	}
	refusal = o.complete(tx.Now())
	return o, refusal
}

func invalid(option string, err error) resp.Reply {
	if err == nil {
		return resp.Reply{}
	}
	return resp.Error("ERR invalid " + option + ": " + resputil.OneLine(err.Error()))
}

// set reads an option of feature version 3, at wall time now (ms).
func (o *scheduling) set(name, value string, now int64) (refusal resp.Reply) {
	switch n, ok := core.ParseInt(value); {
	case handler.IsKeyword(name, "DELAY") && !o.timed:
		if o.timed, o.clock, o.delay = true, store.PacedLogClock, n; !ok || n < 0 || n > maxScheduleMillis {
			return errScheduleDelay
		}
	case handler.IsKeyword(name, "AT") && !o.timed:
		if o.timed, o.clock, o.delay = true, store.PacedWallClock, n-now; !ok || n < 0 || n-now > maxScheduleMillis {
			return errScheduleAt
		}
	case handler.IsKeyword(name, "DELAY"), handler.IsKeyword(name, "AT"):
		return o.errTime()
	case handler.IsKeyword(name, "EVERY") && o.every == 0:
		if o.every = n; !ok || n <= 0 || n > maxScheduleMillis {
			return errScheduleEvery
		}
	case handler.IsKeyword(name, "ID") && o.id == "":
		if o.id = value; o.id == "" {
			return errScheduleID
		}
	default:
		return errs.Option("SCHEDULE", name)
	}
	return refusal
}

// complete checks the options against each other, and computes the first time of CRON.
func (o *scheduling) complete(now int64) (refusal resp.Reply) {
	switch cron := o.expression != ""; {
	case cron && (o.timed || o.every != 0):
		return errCronAlone
	case !cron && o.zone != "":
		return errZoneAlone
	case !cron && !o.timed:
		return o.errTime()
	case o.skipIfPending && !o.repeats():
		return errSkipAlone
	case cron && len(o.value) > maxRepeatedBytes:
		return errCronSize
	case o.every != 0 && len(o.value) > maxRepeatedBytes:
		return errRepeatedSize
	case cron:
		o.zone = cmp.Or(o.zone, "UTC")
		o.clock, o.delay = store.PacedWallClock, o.untilNext(o.version, now, 0)
	}
	return refusal
}

// ZoneArgument returns the position of the zone in SCHEDULE, or 0 if there is none.
func ZoneArgument(args []string) int {
	for i := scheduleHead; i+1 < len(args) && handler.IsKeyword(args[0], "SCHEDULE"); i++ {
		if handler.IsKeyword(args[i], "TZ") {
			return i + 1
		}
		if !handler.IsKeyword(args[i], "SKIPIFPENDING") {
			i++
		}
	}
	return 0
}
